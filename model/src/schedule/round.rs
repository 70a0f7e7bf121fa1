//! Decides whether the round of a host goes on: whether more checks of its sites are about to end.
//!
//! Alerts and questions wait for the end of the round, so that a sale is one message. Unchanged results wait too, so that
//! they share a commit.
//!
//! A round is not stored. It goes on while a site of the host has a check that is running, or is due within 5 s.
//! Each site is awaited only once, unless a user asks for a further check within the first minute. The wait also ends
//! after 30 minutes, or if the round stands still for more than 3 minutes.
//!
//! For example, a host has 60 sites, which are checked one a second from 8:00:00. The alert about the third one
//! waits until the last result has arrived, at about 8:01:00. If the host sends `Retry-After: 3600` halfway, the wait
//! ends at once.

use std::collections::{BTreeSet, HashSet};

use super::{Schedule, SiteSchedule};

/// A check that is due within this time belongs to the present round.
const DUE_WITHIN_MS: i64 = 5_000;

/// A check that is asked for within this time from the start of a wait belongs to the present round. A later one does not,
/// or a script that keeps asking would hold back all alerts of its host.
const ASKED_WITHIN_MS: i64 = 60_000;

/// Longest wait for a round. At a public host's pace, that is enough for 1,800 sites.
const WAIT_MAX_MS: i64 = 30 * 60_000;

/// Longest wait for the next check. Example: the scraper has died, or the host has sent `Retry-After: 3600`.
const PAUSE_MAX_MS: i64 = 180_000;

/// Longest time for which the leader keeps unchanged results in memory. It is shorter than the longest pause, because
/// the database shows no progress of the round meanwhile.
pub const UNSTORED_MAX_MS: i64 = PAUSE_MAX_MS * 2 / 3;

/// What is known of the checks of one site.
#[derive(Clone, Copy, Debug)]
pub struct RoundMember<'a> {
    /// The site's schedule.
    pub schedule: &'a SiteSchedule,
    /// When a check was last asked for.
    pub wanted_at_ms: i64,
    /// Start of the latest check, if that is known before the check ends.
    pub started_at_ms: Option<i64>,
    /// The latest result; none before the first.
    pub result: Option<ResultTimes>,
}

/// The times of a check whose result has arrived.
#[derive(Clone, Copy, Debug)]
pub struct ResultTimes {
    /// Start of the check.
    pub started_at_ms: i64,
    /// When the result arrived.
    pub arrived_at_ms: i64,
}

/// Returns whether something that has waited since `since_ms` goes on waiting. `members` are the host's active sites.
pub fn goes_on(members: &[RoundMember<'_>], since_ms: i64, now_ms: i64) -> bool {
    // An alert for a digest gives its due time, which lies in the future.
    let since_ms = since_ms.min(now_ms);
    if now_ms - since_ms >= WAIT_MAX_MS {
        return false;
    }

    // The next check can start when the rest after the last check is over. The round stands still if that time is far ahead
    // (the host wants a pause) or long past (no scraper has started the check).
    let next_check_at_ms = members.iter().map(|member| member.schedule.rest_until_ms).fold(since_ms, i64::max);
    if next_check_at_ms.saturating_sub(now_ms).saturating_abs() > PAUSE_MAX_MS {
        return false;
    }

    members.iter().any(|member| member.is_awaited(since_ms, now_ms))
}

impl Schedule {
    /// Returns whether the round goes on to which the checks of the `ended` sites belong. The leader keeps their results in
    /// memory, the first since `since_ms`.
    pub fn round_goes_on(&self, ended: &BTreeSet<&String>, since_ms: i64, now_ms: i64) -> bool {
        let hosts_of = |site: &String| self.sites.get(site).into_iter().flat_map(|scheduled| &scheduled.hosts);
        let hosts: HashSet<_> = ended.iter().copied().flat_map(hosts_of).collect();

        // The other members are the sites of these hosts that are due now or in a moment.
        let due = self.by_due_time.iter().take_while(|(due_at_ms, _)| *due_at_ms <= now_ms + DUE_WITHIN_MS);
        let neighbours = due.map(|(_, site)| site).filter(|site| hosts_of(site).any(|host| hosts.contains(host)));

        let member = |site: &String| {
            let schedule = self.schedules.get(site)?;
            // The schedule has no times of arrival. Only the results of `ended` belong to this round, so they count as
            // arrived now, and all others as arrived before any wait.
            let arrived_at_ms = if ended.contains(site) { now_ms } else { i64::MIN };
            let result = schedule.ended_run_ms.map(|started_at_ms| ResultTimes { started_at_ms, arrived_at_ms });
            let wanted_at_ms = self.sites.get(site)?.wanted_at_ms;
            Some(RoundMember { schedule, wanted_at_ms, started_at_ms: None, result })
        };
        let members: Vec<_> = ended.iter().copied().chain(neighbours).filter_map(member).collect();
        goes_on(&members, since_ms, now_ms)
    }
}

impl RoundMember<'_> {
    /// Returns whether the round must wait for a result of this site.
    fn is_awaited(&self, since_ms: i64, now_ms: i64) -> bool {
        // The schedule learns of the end of a check while its result is still in the queue.
        let latest_start_ms = self.started_at_ms.max(self.schedule.ended_run_ms);
        let lacks_result = latest_start_ms > self.result.map(|result| result.started_at_ms);

        // A site without any result is awaited only during its check. A first check raises no alert, and a
        // long import would otherwise defer all alerts of its host.
        let Some(result) = self.result else { return lacks_result };

        // A check that a user asks for early in the wait is awaited too. Example: they press "Check now" for two sites while
        // the alert of the round before still waits. That alert must not leave with one new result and without the other.
        let is_asked_for = self.schedule.served_at_ms != Some(self.wanted_at_ms);
        let has_new_request = self.wanted_at_ms > since_ms.max(result.started_at_ms);
        let is_asked_early = self.wanted_at_ms <= since_ms + ASKED_WITHIN_MS;
        if has_new_request && is_asked_early && (is_asked_for || lacks_result) {
            return true;
        }

        // Each site is awaited once. Otherwise, short intervals would never let a round end.
        if result.started_at_ms >= since_ms {
            return false;
        }
        // A check is running, or its result is in the queue.
        if lacks_result {
            return true;
        }
        // The latest check began before the wait, but has ended during it. So it was the check of this round.
        if result.arrived_at_ms >= since_ms {
            return false;
        }

        let is_due = self.schedule.due_at_ms.is_some_and(|at_ms| at_ms <= now_ms + DUE_WITHIN_MS);
        is_asked_for || is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1000;
    const HOUR: i64 = 3600 * SECOND;

    /// A round in virtual time that is due at 0. Its sites are checked hourly, and the first raises an alert.
    #[derive(Clone, Copy)]
    struct Host {
        sites: i64,
        /// Time from the start of one check to the next. A check takes one second.
        pace_ms: i64,
        /// Time that a result spends in the queue.
        lag_ms: i64,
        /// Number of the checks after which the scraper dies.
        checks: i64,
    }

    const HOST: Host = Host { sites: 10, pace_ms: 2 * SECOND, lag_ms: 0, checks: i64::MAX };

    impl Host {
        /// Returns the second in which the alert is released.
        fn release_s(self) -> i64 {
            let since_ms = SECOND + self.lag_ms;
            (since_ms / SECOND..).find(|second| !self.goes_on(since_ms, second * SECOND)).unwrap()
        }

        fn goes_on(self, since_ms: i64, now_ms: i64) -> bool {
            let states: Vec<_> = (0..self.sites).map(|place| self.state(place, now_ms)).collect();
            let members: Vec<_> = states
                .iter()
                .map(|(schedule, result)| RoundMember {
                    schedule,
                    wanted_at_ms: 0,
                    started_at_ms: None,
                    result: Some(*result),
                })
                .collect();
            goes_on(&members, since_ms, now_ms)
        }

        fn state(self, place: i64, now_ms: i64) -> (SiteSchedule, ResultTimes) {
            let start_ms = place * self.pace_ms;
            let has_passed = |after_ms: i64| place < self.checks && now_ms >= start_ms + after_ms;
            let shift_ms = |has_happened: bool| if has_happened { 0 } else { -HOUR };

            let ended_ms = shift_ms(has_passed(SECOND));
            let schedule = SiteSchedule {
                due_at_ms: Some(HOUR + ended_ms),
                served_at_ms: Some(0),
                rest_until_ms: start_ms + self.pace_ms + ended_ms,
                ended_run_ms: Some(start_ms + ended_ms),
                ..SiteSchedule::default()
            };
            let started_at_ms = start_ms + shift_ms(has_passed(SECOND + self.lag_ms));
            (schedule, ResultTimes { started_at_ms, arrived_at_ms: started_at_ms + SECOND + self.lag_ms })
        }
    }

    #[test]
    fn an_alert_leaves_with_the_last_result_of_its_round() {
        assert_eq!(Host { sites: 1, ..HOST }.release_s(), 1);
        assert_eq!(HOST.release_s(), 19);
        assert_eq!(Host { pace_ms: 60 * SECOND, ..HOST }.release_s(), 541, "Crawl-delay");
    }

    #[test]
    fn an_alert_waits_for_results_that_are_still_in_the_queue() {
        assert_eq!(Host { lag_ms: 40 * SECOND, ..HOST }.release_s(), 59);
    }

    #[test]
    fn an_alert_does_not_wait_for_a_round_that_stands_still() {
        assert_eq!(Host { checks: 3, ..HOST }.release_s(), 187, "no scraper");
        assert_eq!(Host { sites: 2, pace_ms: 600 * SECOND, ..HOST }.release_s(), 1, "Retry-After");
    }

    #[test]
    fn an_alert_waits_for_at_most_half_an_hour() {
        assert_eq!(Host { sites: 50, pace_ms: 60 * SECOND, ..HOST }.release_s(), 1801);
    }

    #[test]
    fn a_check_that_is_asked_for_during_the_wait_is_awaited_too() {
        // An alert waits since second 1. The site's check of that round began at second 2, and a user asks at second 4.
        let waits = |served_s: i64, ended_run_s: i64, result_s: i64| {
            let schedule = SiteSchedule {
                served_at_ms: Some(served_s * SECOND),
                ended_run_ms: Some(ended_run_s * SECOND),
                ..SiteSchedule::default()
            };
            let result = ResultTimes { started_at_ms: result_s * SECOND, arrived_at_ms: (result_s + 1) * SECOND };
            let member = RoundMember {
                schedule: &schedule,
                wanted_at_ms: 4 * SECOND,
                started_at_ms: None,
                result: Some(result),
            };
            goes_on(&[member], SECOND, 7 * SECOND)
        };

        assert!(waits(0, 2, 2), "the check has not ended");
        assert!(waits(4, 5, 2), "its result is in the queue");
        assert!(!waits(4, 5, 5), "its result has arrived");
    }

    #[test]
    fn endless_requests_hold_an_alert_back_for_only_a_minute() {
        // An alert waits since second 0. The site has a new result in each second, and a new request after it.
        let waits = |second: i64| {
            let now_ms = second * SECOND;
            let schedule = SiteSchedule { rest_until_ms: now_ms, ..SiteSchedule::default() };
            let result = Some(ResultTimes { started_at_ms: now_ms - SECOND, arrived_at_ms: now_ms });
            let member = RoundMember { schedule: &schedule, wanted_at_ms: now_ms, started_at_ms: None, result };
            goes_on(&[member], 0, now_ms)
        };
        assert_eq!((1..).find(|second| !waits(*second)), Some(61));
    }

    #[test]
    fn a_site_that_is_checked_without_a_pause_is_awaited_once() {
        let schedule = SiteSchedule { due_at_ms: Some(0), served_at_ms: Some(0), ..SiteSchedule::default() };
        let waits = |result_started_at_ms| {
            let result = Some(ResultTimes { started_at_ms: result_started_at_ms, arrived_at_ms: 1200 });
            let member = RoundMember { schedule: &schedule, wanted_at_ms: 0, started_at_ms: Some(1300), result };
            goes_on(&[member], 1000, 1400)
        };
        assert_eq!([900, 1100].map(waits), [true, false]);
    }
}
