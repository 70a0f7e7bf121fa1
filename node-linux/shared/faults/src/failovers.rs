//! Tells failovers from planned hand-overs in the history of the leaders, and finds leaders that keep failing.
//!
//! A *failover* is a change of the leader because the former one fell silent, restarted, or stepped down after a
//! failure. Failovers form a series if they are at most 60 times `mail.fault_after` apart: 90 minutes by default. The
//! first two of a series get a notice each. From the third on, they are one fault, whose end the module `repeats`
//! decides.
//!
//! For example, leaders crash at the minutes 1, 6 and 8. The first two crashes get a notice, and the third begins the
//! fault. The longest pause is 5 minutes, so the fault ends 15 minutes after the last crash, at minute 23.

use std::time::Duration;

use serde::Deserialize;

use super::{
    Fault, Subject,
    repeats::{RepeatRule, Repeats},
};

/// Number of failovers from which they are one problem.
const FAILOVERS_MIN: u32 = 3;
/// Longest pause within a series, as a multiple of `mail.fault_after`.
const PAUSE_MAX_FACTOR: u32 = 60;

const REMEDY: &str = "Find out why the leaders fail: `symphony history` lists them, and their logs have the details. A \
                      container that lacks memory is killed without a line in its log. Items wait in the queue during \
                      each failover.";

/// The part of the response to `GET /v1/cluster/history` that tells of failovers.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct LeaderHistory {
    /// The oldest first.
    changes: Vec<LeaderChange>,
}

#[derive(Clone, Debug, Deserialize)]
struct LeaderChange {
    at_ms: i64,
    term: u64,
    reason: String,
    reason_code: Option<ReasonCode>,
    end_code: Option<EndCode>,
}

/// The codes of the crate `symphony-cluster` for how a change came about.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ReasonCode {
    Silent,
    SilentUnobserved,
    Restarted,
    SteppedDown,
    #[serde(other)]
    Other,
}

/// The codes with which a leader reports why its leadership has ended.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum EndCode {
    #[serde(alias = "paused", alias = "switchover", alias = "priority", alias = "not_voter", alias = "program_request")]
    #[serde(rename = "stopped")]
    Planned,
    /// The other members have left, or have moved on.
    #[serde(rename = "quorum_lost", alias = "later_term")]
    LeftAlone,
    #[serde(other)]
    Failed,
}

impl LeaderChange {
    fn is_failover(&self) -> bool {
        use ReasonCode::{Restarted, Silent, SilentUnobserved, SteppedDown};
        match (self.reason_code, self.end_code) {
            (_, Some(EndCode::Planned)) => false,
            (Some(Silent | SilentUnobserved | Restarted), _) => true,
            (Some(SteppedDown), Some(EndCode::Failed)) => true,
            // The last node of a cluster that is being stopped is left alone. If the others have failed instead, that is
            // their fault.
            _ => false,
        }
    }
}

impl LeaderHistory {
    /// Returns the reason of the failover that has begun `term`, if it deserves a notice of its own.
    #[must_use]
    pub fn single_failover(&self, term: u64, fault_after: Duration) -> Option<&str> {
        let series = self.series_until(term, fault_after)?;
        let is_single = series.latest.term == term && series.repeats.quiet_time().is_none();
        is_single.then_some(series.latest.reason.as_str())
    }

    /// Returns the fault of leaders that keep failing.
    #[must_use]
    pub fn fault(&self, fault_after: Duration, now_ms: i64) -> Option<Fault> {
        let Series { repeats, since_ms, latest } = self.series_until(u64::MAX, fault_after)?;
        if time_between(latest.at_ms, now_ms) > repeats.quiet_time()? {
            return None;
        }
        let cause = format!("{} leaders have failed in a row; the latest time, {}", repeats.count(), latest.reason);
        Some(Fault::new("failovers", Subject::Failovers, "Repeated failovers", &cause, REMEDY, since_ms))
    }

    /// Returns the latest series of failovers, as it stood in `term`.
    fn series_until(&self, term: u64, fault_after: Duration) -> Option<Series<'_>> {
        let pause_max = fault_after.saturating_mul(PAUSE_MAX_FACTOR);
        let mut repeats = Repeats::new(RepeatRule { count_min: FAILOVERS_MIN, quiet_min: fault_after, pause_max });

        let mut series: Option<Series<'_>> = None;
        for latest in self.changes.iter().filter(|change| change.term <= term && change.is_failover()) {
            repeats.add(series.as_ref().map_or(Duration::ZERO, |it| time_between(it.latest.at_ms, latest.at_ms)));
            let continued = series.filter(|_| repeats.count() > 1);
            let since_ms = continued.map_or(latest.at_ms, |series| series.since_ms);
            series = Some(Series { repeats, since_ms, latest });
        }
        series
    }
}

struct Series<'a> {
    repeats: Repeats,
    /// The time of its first failover.
    since_ms: i64,
    latest: &'a LeaderChange,
}

/// The times come from the wall clocks of several machines, so either may be the later one.
fn time_between(one_ms: i64, other_ms: i64) -> Duration {
    Duration::from_millis(one_ms.abs_diff(other_ms))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const FAULT_AFTER: Duration = Duration::from_secs(90);

    fn crashes(minutes: &[i64]) -> LeaderHistory {
        let crash = |(term, minute): (u64, &i64)| json!({"at_ms": minute * 60_000, "term": term, "reason": "why", "reason_code": "silent"});
        let changes: Vec<Value> = (1..).zip(minutes).map(crash).collect();
        serde_json::from_value(json!({"changes": changes})).unwrap()
    }

    #[test]
    fn only_a_leader_that_has_failed_causes_a_notice() {
        let cases = [
            ("silent", None, true),
            ("silent", Some("quorum_lost"), true),
            ("restarted", None, true),
            ("stepped_down", Some("unhealthy"), true),
            ("stepped_down", Some("a_later_code"), true),
            ("stepped_down", Some("stopped"), false),
            ("stepped_down", Some("switchover"), false),
            ("stepped_down", Some("quorum_lost"), false),
            ("stepped_down", None, false),
            ("silent", Some("stopped"), false),
            ("reelected", Some("stopped"), false),
            ("cluster_started", None, false),
        ];
        for (reason_code, end_code, is_mailed) in cases {
            let change =
                json!({"at_ms": 0, "term": 7, "reason": "why", "reason_code": reason_code, "end_code": end_code});
            let history: LeaderHistory = serde_json::from_value(json!({"changes": [change]})).unwrap();
            assert_eq!(history.single_failover(7, FAULT_AFTER).is_some(), is_mailed, "{reason_code} {end_code:?}");
        }
    }

    #[test]
    fn from_the_third_failover_on_one_problem_replaces_their_notices() {
        let history = crashes(&[0, 5, 10, 15, 600]);
        let is_mailed = [1, 2, 3, 4, 5].map(|term| history.single_failover(term, FAULT_AFTER).is_some());
        assert_eq!(is_mailed, [true, true, false, false, true]);
    }

    #[test]
    fn the_problem_ends_after_three_times_the_longest_pause() {
        let since_ms = |minutes: &[i64], now: i64| Some(crashes(minutes).fault(FAULT_AFTER, now * 60_000)?.since_ms);
        assert_eq!(since_ms(&[1, 6], 7), None);
        assert_eq!(since_ms(&[1, 6, 8], 23), Some(60_000));
        assert_eq!(since_ms(&[1, 6, 8], 24), None);
        assert_eq!(since_ms(&[0, 100, 200], 201), None, "rare failovers");
    }
}
