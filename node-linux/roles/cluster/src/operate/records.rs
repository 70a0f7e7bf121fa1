//! The records of leaderships that a node keeps, and the changes of leadership that follow from them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use symphony_adapters::driver::{EndCode, TenureReport};

use super::{ReasonCode, format_span};

/// How many tenures are kept. Each takes about 200 bytes in the file.
pub(super) const TENURES_MAX: usize = 500;
/// The longest reason that is kept, in bytes.
const REASON_SIZE_MAX: usize = 200;

/// A change of leadership.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LeaderChange {
    /// When the new leader was elected, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// Its term.
    pub term: u64,
    /// The old leader.
    pub from: Option<u16>,
    /// The new leader.
    pub to: u16,
    /// Milliseconds without a leader before the election. Unknown if the old leader crashed while the new one was down.
    pub gap_ms: Option<u64>,
    /// Why, in words.
    pub reason: String,
    /// Why, as a code.
    pub reason_code: ReasonCode,
    /// Why the old leader's leadership ended, by its own report. None after a crash.
    pub end_code: Option<EndCode>,
}

/// The latest tenures by term, so that their order does not depend on clocks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Records(BTreeMap<u64, TenureReport>);

impl Records {
    /// Adds tenures, and returns whether any was new. A leader's own record wins over those of its followers.
    pub(super) fn merge(&mut self, tenures: impl IntoIterator<Item = TenureReport>) -> bool {
        // Of two records of one term, the higher rank wins: the more complete record, and then the earlier beginning.
        let rank = |tenure: &TenureReport| {
            (tenure.end.is_some(), tenure.takeover.is_some(), std::cmp::Reverse(tenure.began_ms))
        };
        let mut has_changed = false;
        for mut tenure in tenures {
            if let Some(end) = &mut tenure.end {
                end.reason.truncate(end.reason.floor_char_boundary(REASON_SIZE_MAX));
            }
            if self.0.get(&tenure.term).is_none_or(|known| rank(known) < rank(&tenure)) {
                self.0.insert(tenure.term, tenure);
                has_changed = true;
            }
            if self.0.len() > TENURES_MAX {
                self.0.pop_first();
            }
        }
        has_changed
    }

    /// Returns the latest tenures, the oldest first.
    pub(super) fn latest(&self, count: usize) -> Vec<TenureReport> {
        self.0.values().skip(self.0.len().saturating_sub(count)).cloned().collect()
    }

    pub(super) fn changes(&self) -> Vec<LeaderChange> {
        let previous = [None].into_iter().chain(self.0.values().map(Some));
        previous.zip(self.0.values()).map(|(old, new)| change(old, new)).collect()
    }
}

fn change(old: Option<&TenureReport>, new: &TenureReport) -> LeaderChange {
    // The new leader has measured the silence and the gap since the last leader that it heard. They count only if that was
    // `old`.
    let takeover = new.takeover.filter(|takeover| takeover.previous_term == old.map(|old| old.term));
    let end = old.and_then(|old| old.end.as_ref());
    let from = old.map(|old| old.leader);
    let to = new.leader;
    let silence = takeover.and_then(|takeover| takeover.silent_ms).map(format_span);
    let (code, reason) = match (from, silence, end.map(|end| &end.reason)) {
        (None, ..) if takeover.is_some() => (ReasonCode::ClusterStarted, "the cluster started".to_owned()),
        (None, ..) => (ReasonCode::HistoryBegins, "the records begin here".to_owned()),
        (Some(from), _, Some(end)) if from == to => {
            (ReasonCode::Reelected, format!("node {from} {end}, and was elected again"))
        }
        (Some(from), Some(silence), Some(end)) => {
            (ReasonCode::Silent, format!("node {from} was silent for {silence}: it {end}"))
        }
        (Some(from), Some(silence), None) => (ReasonCode::Silent, format!("node {from} was silent for {silence}")),
        (Some(from), None, Some(end)) => (ReasonCode::SteppedDown, format!("node {from} {end}")),
        (Some(from), None, None) if takeover.is_some() => (ReasonCode::SteppedDown, format!("node {from} handed over")),
        (Some(_), None, None) if new.takeover.is_none() => {
            (ReasonCode::Unreported, format!("node {to} has not reported why it campaigned"))
        }
        (Some(from), None, None) if from == to => {
            (ReasonCode::Restarted, format!("node {from} crashed or was killed, and was elected again"))
        }
        (Some(from), None, None) => {
            (ReasonCode::SilentUnobserved, format!("node {from} went silent while node {to} was down or cut off"))
        }
    };
    let by_wall_clocks = end.and_then(|end| u64::try_from(new.began_ms.saturating_sub(end.at_ms)).ok());
    let gap_ms = takeover.and_then(|takeover| takeover.gap_ms).or(by_wall_clocks);
    let end_code = old.and_then(|old| old.end_code);
    LeaderChange { at_ms: new.began_ms, term: new.term, from, to, gap_ms, reason, reason_code: code, end_code }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns a tenure as release 0.1 writes it, with further fields.
    fn tenure(term: u64, leader: u16, fields: &[&Value]) -> TenureReport {
        let mut tenure = json!({ "term": term, "leader": leader, "began_ms": 0, "takeover": null, "end": null });
        tenure.as_object_mut().unwrap().extend(fields.iter().flat_map(|fields| fields.as_object().unwrap().clone()));
        serde_json::from_value(tenure).unwrap()
    }

    fn ended() -> Value {
        json!({ "end": { "at_ms": 1, "reason": "was stopped by an operator" } })
    }

    /// Returns the codes of the latest change, as they are in JSON.
    fn codes(tenures: impl IntoIterator<Item = TenureReport>) -> [Value; 2] {
        let mut records = Records::default();
        records.merge(tenures);
        let change = json!(records.changes().pop());
        [change["reason_code"].clone(), change["end_code"].clone()]
    }

    #[test]
    fn each_kind_of_change_has_its_code() {
        let nothing = &json!({});
        let ended = &ended();
        let first = &json!({ "takeover": {} });
        let asked = &json!({ "takeover": { "previous_term": 1 } });
        let waited = &json!({ "takeover": { "previous_term": 1, "silent_ms": 400 } });
        for (old, leader, new, code) in [
            (None, 2, first, "cluster_started"),
            (None, 2, nothing, "history_begins"),
            (Some(nothing), 2, waited, "silent"),
            (Some(ended), 2, waited, "silent"),
            (Some(nothing), 2, first, "silent_unobserved"),
            (Some(ended), 2, asked, "stepped_down"),
            (Some(nothing), 2, asked, "stepped_down"),
            (Some(ended), 1, asked, "reelected"),
            (Some(nothing), 1, first, "restarted"),
            (Some(nothing), 2, nothing, "unreported"),
        ] {
            let tenures = old.map(|old| tenure(1, 1, &[old])).into_iter().chain([tenure(2, leader, &[new])]);
            assert_eq!(codes(tenures), [json!(code), Value::Null], "{old:?}, {new}");
        }
    }

    #[test]
    fn the_codes_of_a_later_version_are_read() {
        let change =
            json!({ "at_ms": 0, "term": 2, "to": 1, "reason": "", "reason_code": "eclipse", "end_code": "sunrise" });
        let read = LeaderChange::deserialize(change).unwrap();
        assert_eq!((read.reason_code, read.end_code), (ReasonCode::Other, Some(EndCode::Other)));
    }
}
