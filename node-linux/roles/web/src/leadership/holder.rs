//! Decides whether a leader may take the fence from its holder.
//!
//! Two clusters can get the same database by mistake. They often have the same name, the same ids, and under Compose the
//! same URLs, and their terms cannot be compared. So a node goes by what it has seen itself:
//!
//! | the holder | the fence is taken |
//! |---|---|
//! | is a leader that this node has followed or has been | at once, even if that leader is only frozen |
//! | is in the cluster's history, and this node has missed its term | at once |
//! | is unknown, a *stranger*, and shows no sign of life | after 5 s |
//! | is a stranger that has shown a sign of life | 20 s after the last one |
//!
//! A sign of life is a new pulse, a new holder, or the holder's own word.
//!
//! For example, a test cluster starts at 0 s with the URL of the real database. It sees a new pulse at 2 s, and its leader
//! stores nothing. The real cluster has a failover at 60 s, which interrupts the pulse for 4 s. It is stopped at 100 s, and
//! the test cluster takes the fence at about 120 s.

use std::{collections::VecDeque, time::Duration};

use symphony_model::records::{Leader, Token};
use symphony_store::Holder;
use tokio::time::Instant;

/// Silence after which a stranger has gone that has shown no sign of life. It is longer than two pulses, and short,
/// because this stranger is usually the cluster's own leader from before a restart.
const UNSEEN_SILENCE: Duration = Duration::from_secs(5);
/// The same after a sign of life. It is longer than a failover of the stranger's cluster.
const LIVING_SILENCE: Duration = Duration::from_secs(20);
/// Most silence that one reading proves. After a longer gap, this node or the database may have been frozen.
const READING_GAP_MAX: Duration = Duration::from_secs(1);
/// Most leaders that are remembered while none of them reaches the database.
const EXPECTED_MAX: usize = 8;

/// Whether the fence may be taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Yes, as far as the holder is concerned: it is no stranger.
    Free,
    /// Yes, because the stranger has gone.
    Abandoned,
    /// No, because the stranger may live.
    Occupied,
}

/// What one node knows about the holders of the fence.
#[derive(Debug, Default)]
pub(super) struct HolderWatch {
    /// The latest holder, if it is of this cluster.
    own: Option<Leader>,
    /// Later leaders of this cluster. Each may have raised the fence since it was last read.
    expected: VecDeque<Token>,
    /// The term of the latest leader. While a stranger holds the fence, it stays that of the first leader beside it.
    history_end: Option<u64>,
    stranger: Option<Stranger>,
}

#[derive(Debug)]
struct Stranger {
    holder: Holder,
    has_lived: bool,
    silence: Duration,
    read_at: Instant,
}

impl HolderWatch {
    /// Notes that this cluster has a leader in `term`.
    pub(super) fn note_election(&mut self, term: u64) {
        if self.stranger.is_none() || self.history_end.is_none() {
            self.history_end = Some(term);
        }
    }

    /// Notes that a leader of this cluster may raise the fence to `token`.
    pub(super) fn expect(&mut self, token: &Token) {
        self.expected.retain(|expected| expected != token);
        self.expected.truncate(EXPECTED_MAX - 1);
        self.expected.push_front(token.clone());
    }

    /// Notes that the leader of this cluster has not raised the fence to `token`. If the fence has it, a stranger holds it.
    pub(super) fn reject(&mut self, token: &Token) {
        self.expected.retain(|expected| expected != token);
        self.own.take_if(|own| own.token == *token);
    }

    /// Notes that a leader of this cluster holds the fence.
    pub(super) fn recognize(&mut self, holder: &Leader) {
        self.expected.retain(|expected| expected.term > holder.token.term);
        self.own = Some(holder.clone());
        self.stranger = None;
    }

    /// Notes that the database has failed. The stranger's silence until now proves nothing.
    pub(super) fn note_outage(&mut self) {
        if let Some(stranger) = &mut self.stranger {
            stranger.silence = Duration::ZERO;
        }
    }

    /// Returns whether the latest holder is of this cluster.
    pub(super) fn is_own(&self) -> bool {
        self.own.is_some()
    }

    /// Returns whether only the history can tell that `holder` is of this cluster. The history also has leaders that
    /// never got the fence, so it does not count for the present term, nor for those in which this cluster has waited.
    pub(super) fn needs_history(&self, holder: &Holder) -> bool {
        let is_earlier = self.history_end.is_none_or(|end| holder.leader.token.term < end);
        is_earlier && holder.is_ambiguous && self.own.as_ref() != Some(&holder.leader)
    }

    /// Notes a reading of the fence, and returns the holder if it is a stranger. [`Self::judge_stranger`] comes next.
    pub(super) fn find_stranger<'a>(&mut self, holder: Option<&'a Holder>) -> Option<&'a Holder> {
        if let Some(Holder { leader, .. }) = holder
            && (self.own.as_ref() == Some(leader) || self.expected.contains(&leader.token))
        {
            self.recognize(leader);
            return None;
        }

        self.own = None;
        let stranger = holder.filter(|holder| holder.is_ambiguous);
        match stranger {
            // The stranger's cluster may still reach the terms in which our leaders have waited.
            Some(_) => self.expected.clear(),
            None => self.stranger = None,
        }
        stranger
    }

    /// Decides whether a stranger has gone. `answer` is whether it says that it leads, if it can be asked.
    pub(super) fn judge_stranger(&mut self, holder: &Holder, answer: Option<bool>, now: Instant) -> Verdict {
        let first = || Stranger { holder: holder.clone(), has_lived: false, silence: Duration::ZERO, read_at: now };
        let stranger = self.stranger.get_or_insert_with(first);

        if answer == Some(true) || stranger.holder != *holder {
            stranger.holder = holder.clone();
            stranger.has_lived = true;
            stranger.silence = Duration::ZERO;
        } else {
            stranger.silence += (now - stranger.read_at).min(READING_GAP_MAX);
        }
        stranger.read_at = now;

        let has_gone = if stranger.has_lived {
            stranger.silence >= LIVING_SILENCE
        } else {
            answer == Some(false) || stranger.silence >= UNSEEN_SILENCE
        };
        if has_gone { Verdict::Abandoned } else { Verdict::Occupied }
    }

    /// Returns why a leader does not have the fence, if a stranger holds it.
    pub(super) fn describe_stranger(&self) -> Option<String> {
        let stranger = self.stranger.as_ref()?;
        let Leader { token: Token { term, holder }, url } = &stranger.holder.leader;
        Some(if stranger.has_lived {
            format!(
                "another cluster uses this database: its node {holder} at {url} holds the fence, in term {term}; this \
                 cluster stores nothing until that one has stopped, so give each cluster a database of its own"
            )
        } else {
            format!("node {holder} at {url} holds the fence, in term {term}; this node takes over if that one has gone")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Verdict::*, *};

    const READ_EVERY: Duration = Duration::from_millis(500);

    /// A node that reads the fence twice a second.
    struct Reader {
        watch: HolderWatch,
        now: Instant,
        /// What the holder answers.
        answer: Option<bool>,
    }

    fn held(term: u64, holder: u16, pulse: u32) -> Holder {
        let leader = Leader { token: Token { term, holder }, url: format!("http://web{holder}") };
        Holder { leader, raised_at_ms: 0, pulse: pulse.to_string(), is_ambiguous: true }
    }

    impl Reader {
        fn new() -> Self {
            Self { watch: HolderWatch::default(), now: Instant::now(), answer: None }
        }

        fn read(&mut self, holder: &Holder) -> Verdict {
            self.now += READ_EVERY;
            let stranger = self.watch.find_stranger(Some(holder));
            stranger.map_or(Free, |stranger| self.watch.judge_stranger(stranger, self.answer, self.now))
        }

        /// Reads until the fence may be taken, and returns how many seconds that has taken.
        fn wait_for(&mut self, holder: &Holder) -> f64 {
            let waits = (0..1000).position(|_| self.read(holder) != Occupied).unwrap();
            READ_EVERY.as_secs_f64() * waits as f64
        }
    }

    #[test]
    fn a_stranger_has_gone_after_a_short_silence_or_after_a_long_one_if_it_has_lived() {
        assert_eq!(Reader::new().wait_for(&held(3, 1, 0)), 5.0);

        let mut reader = Reader::new();
        for reading in 0..1000 {
            assert_eq!(reader.read(&held(3, 1, reading / 4)), Occupied);
        }
        assert_eq!(reader.wait_for(&held(3, 1, 1000)), 20.0);
        assert_eq!(reader.read(&held(3, 1, 1000)), Abandoned);
        assert_eq!(reader.read(&held(3, 1, 1001)), Occupied, "it is back");
    }

    #[test]
    fn a_stranger_that_can_be_asked_needs_no_pulse() {
        assert_eq!(Reader { answer: Some(false), ..Reader::new() }.wait_for(&held(3, 1, 0)), 0.0);

        let mut reader = Reader { answer: Some(true), ..Reader::new() };
        for _ in 0..1000 {
            assert_eq!(reader.read(&held(3, 1, 0)), Occupied);
        }
        reader.answer = Some(false);
        assert_eq!(reader.wait_for(&held(3, 1, 0)), 19.5);
    }

    #[test]
    fn time_without_readings_is_no_silence() {
        let mut reader = Reader::new();
        reader.read(&held(3, 1, 0));
        reader.now += Duration::from_secs(3600);
        assert_eq!(reader.wait_for(&held(3, 1, 0)), 4.0);

        reader.watch.note_outage();
        assert_eq!(reader.wait_for(&held(3, 1, 0)), 4.5);
    }

    #[test]
    fn each_leader_since_the_last_reading_is_succeeded_at_once() {
        for raised in 3..=6 {
            let mut reader = Reader::new();
            reader.watch.recognize(&held(3, 1, 0).leader);
            for term in 4..=6 {
                reader.watch.expect(&Token { term, holder: 1 });
            }
            assert_eq!(reader.read(&held(raised, 1, 1)), Free);
            assert_eq!(reader.read(&held(raised, 1, 2)), Free);
        }
    }

    #[test]
    fn a_stranger_does_not_pass_for_a_leader_of_ours_that_has_waited_in_its_term() {
        let mut reader = Reader::new();
        reader.watch.expect(&Token { term: 4, holder: 2 });
        reader.read(&held(3, 1, 0));
        assert_eq!(reader.wait_for(&held(4, 2, 0)), 20.0);
    }

    #[test]
    fn the_history_counts_for_a_missed_term_but_not_for_one_in_which_this_cluster_has_waited() {
        let mut reader = Reader::new();
        reader.watch.note_election(1);
        reader.watch.recognize(&held(1, 1, 0).leader);
        reader.watch.note_election(3);
        assert!(reader.watch.needs_history(&held(2, 2, 0)));

        reader.read(&held(2, 2, 0));
        reader.watch.note_election(4);
        assert!(!reader.watch.needs_history(&held(3, 1, 0)));
    }

    #[test]
    fn our_token_with_another_url_is_a_strangers() {
        let mut reader = Reader::new();
        let mut holder = held(3, 1, 0);
        reader.watch.expect(&holder.leader.token);
        assert_eq!(reader.read(&holder), Free);
        holder.leader.url = "http://test1".into();
        assert_eq!(reader.read(&holder), Occupied);
    }

    #[test]
    fn nobody_waits_where_the_owner_decides() {
        let mut reader = Reader::new();
        assert_eq!(reader.read(&held(3, 1, 0)), Occupied);
        assert_eq!(reader.read(&Holder { is_ambiguous: false, ..held(3, 1, 1) }), Free);
        assert_eq!(reader.watch.describe_stranger(), None);
    }
}
