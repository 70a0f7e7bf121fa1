//! Notices a node that saves so often that its flash will not last, whatever the cause, and spares the flash.
//!
//! The measure is how many saves the node is *ahead* of a steady pace. Two pages of 4 KiB and 10,000 erasures take
//! 780,000 small states. To last for 400 days, they allow a save every 44 s; for 20 days, one every 2.2 s.
//!
//! | saves ahead | of the pace for | then |
//! |---|---|---|
//! | 30 | 400 days | the save of a peer's restart waits, for at most 300 s |
//! | 60 | 400 days | the alarm is raised |
//! | 100 | 20 days | a leader's next value waits |
//! | 120 | 20 days | all saves wait, until there is room for those of a whole election |
//!
//! So a value that changes every second raises the alarm after 62 s, and after 183 s it is written only every 2.2 s.
//! A witness whose controllers keep resetting is silent for about 10 s, and then saves five times. With a pause before each
//! save, every vote would come too late. The last two rows need an endurance that the program has stated.
//!
//! With a tenth of the flash, or of its erasures, the delay of a failover is ten times as long. Only the leader delays
//! new values, and a board that keeps restarting forgets its own wear.

use crate::{Duration, Instant, alarm::ALARM_TIME, flash::Endurance};

/// The flash must last for a year without an alarm, and for ten days with one. Both times include a margin.
const GOOD_LIFE: Duration = Duration::from_secs(400 * 24 * 3600);
const SHORTEST_LIFE: Duration = Duration::from_secs(20 * 24 * 3600);

const SAVES_AHEAD_FOR_RESTARTS: u32 = 30;
/// Founding a cluster of eight and updating it takes fewer.
const SAVES_AHEAD_FOR_ALARM: u32 = 60;
const SAVES_AHEAD_FOR_VALUES: u32 = 100;
const SAVES_AHEAD_FOR_PAUSE: u32 = 120;

/// The saves of one election: the state that has waited, a term, a vote and the new leader's document.
const SAVES_PER_ELECTION_MAX: u32 = 4;

const RESTART_DELAY_MAX: Duration = Duration::from_secs(300);

#[derive(Debug, Default)]
pub(crate) struct Wear {
    good: Budget,
    shortest: Budget,
    restarts_wait_until: Instant,
    alarm_until: Instant,
    values_wait_until: Instant,
    all_wait_until: Instant,
}

#[derive(Debug, Default)]
struct Budget {
    /// The time between two saves at the steady pace, for the largest state so far. The limits must not move back and
    /// forth with the size of the state.
    time_per_save: Duration,
    /// When the steady pace has caught up.
    even_at: Instant,
}

impl Wear {
    /// Records a save. `is_stated` says that the endurance comes from the program.
    pub(crate) fn note_save(&mut self, now: Instant, endurance: Endurance, is_stated: bool) {
        if endurance == Endurance::UNLIMITED {
            return;
        }

        if !self.good.spend(now, GOOD_LIFE, endurance, SAVES_AHEAD_FOR_ALARM) {
            // The alarm must not end between two saves that come too soon.
            self.alarm_until = now + ALARM_TIME.max(self.good.time_per_save);
        }
        self.restarts_wait_until = self.good.ahead_until(SAVES_AHEAD_FOR_RESTARTS).min(now + RESTART_DELAY_MAX);

        if is_stated {
            self.shortest.spend(now, SHORTEST_LIFE, endurance, SAVES_AHEAD_FOR_PAUSE + 1);
            self.values_wait_until = self.shortest.ahead_until(SAVES_AHEAD_FOR_VALUES);
            if now < self.shortest.ahead_until(SAVES_AHEAD_FOR_PAUSE) {
                self.all_wait_until = self.shortest.ahead_until(SAVES_AHEAD_FOR_PAUSE - SAVES_PER_ELECTION_MAX);
            }
        }
    }

    pub(super) fn is_too_fast(&self, now: Instant) -> bool {
        now < self.alarm_until
    }

    pub(super) fn delays_restarts(&self, now: Instant) -> bool {
        now < self.restarts_wait_until
    }

    pub(crate) fn delays_values(&self, now: Instant) -> bool {
        now < self.values_wait_until
    }

    pub(super) fn delays_all(&self, now: Instant) -> bool {
        now < self.all_wait_until
    }
}

impl Budget {
    /// Counts a save, up to `ahead_max` of them. Returns whether it was within that limit.
    fn spend(&mut self, now: Instant, life: Duration, endurance: Endurance, ahead_max: u32) -> bool {
        let time = Duration::from_micros(life.as_micros() / u64::from(endurance.saves().max(1)));
        self.time_per_save = self.time_per_save.max(time);

        let even_at = self.even_at.max(now) + time;
        self.even_at = even_at.min(now + self.time_per_save * ahead_max);
        self.even_at == even_at
    }

    /// Returns until when the node is more than this many saves ahead of the steady pace.
    fn ahead_until(&self, saves: u32) -> Instant {
        self.even_at - self.time_per_save * saves
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TWO_PAGES: Endurance = Endurance::from_saves(780_000);

    /// Saves every so many seconds, and returns the number of the first save after which `holds`.
    fn first_save(seconds: u64, is_stated: bool, holds: fn(&Wear, Instant) -> bool) -> Option<u64> {
        let mut wear = Wear::default();
        (1..10_000).find(|save| {
            let now = Instant::from_secs(save * seconds);
            wear.note_save(now, TWO_PAGES, is_stated);
            holds(&wear, now)
        })
    }

    #[test]
    fn only_a_pace_that_leaves_less_than_400_days_raises_the_alarm() {
        assert_eq!(first_save(1, true, Wear::is_too_fast), Some(62));
        assert!(first_save(40, false, Wear::is_too_fast).is_some());
        assert_eq!(first_save(45, true, Wear::is_too_fast), None);
    }

    #[test]
    fn values_and_votes_wait_only_if_a_stated_endurance_would_end_within_20_days() {
        for delays in [Wear::delays_values, Wear::delays_all] {
            assert!(first_save(2, true, delays).is_some());
            assert_eq!(first_save(3, true, delays), None);
            assert_eq!(first_save(0, false, delays), None);
        }
    }

    #[test]
    fn a_state_that_changes_its_size_does_not_end_a_wait() {
        let mut wear = Wear::default();
        for saves in [780_000, 700_000].repeat(100) {
            wear.note_save(Instant::MIN, Endurance::from_saves(saves), true);
        }
        assert!(wear.delays_all(Instant::from_secs(8)));
    }

    #[test]
    fn no_number_of_saves_delays_a_vote_or_a_restart_for_long() {
        let mut wear = Wear::default();
        (0..10_000).for_each(|_| wear.note_save(Instant::MIN, TWO_PAGES, true));
        assert!(wear.delays_all(Instant::from_secs(8)) && !wear.delays_all(Instant::from_secs(12)));
        assert!(wear.delays_restarts(Instant::from_secs(299)) && !wear.delays_restarts(Instant::from_secs(300)));
    }
}
