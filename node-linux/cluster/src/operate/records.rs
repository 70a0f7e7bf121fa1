//! The records of leaderships that a node keeps, and the changes of leadership that follow from them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use symphony_adapters::driver::Tenure;

use super::format_span;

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
}

/// The latest tenures by term, so that their order does not depend on clocks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Records(BTreeMap<u64, Tenure>);

impl Records {
    /// Adds tenures, and returns whether there was news. A leader's own record wins over those of its followers.
    pub(super) fn merge(&mut self, tenures: impl IntoIterator<Item = Tenure>) -> bool {
        let rank =
            |tenure: &Tenure| (tenure.end.is_some(), tenure.takeover.is_some(), std::cmp::Reverse(tenure.began_ms));
        let mut has_news = false;
        for mut tenure in tenures {
            if let Some(end) = &mut tenure.end {
                end.reason.truncate(end.reason.floor_char_boundary(REASON_SIZE_MAX));
            }
            if self.0.get(&tenure.term).is_none_or(|known| rank(known) < rank(&tenure)) {
                self.0.insert(tenure.term, tenure);
                has_news = true;
            }
            if self.0.len() > TENURES_MAX {
                self.0.pop_first();
            }
        }
        has_news
    }

    /// Returns the latest tenures, the oldest first.
    pub(super) fn latest(&self, count: usize) -> Vec<Tenure> {
        self.0.values().skip(self.0.len().saturating_sub(count)).cloned().collect()
    }

    pub(super) fn changes(&self) -> Vec<LeaderChange> {
        let previous = [None].into_iter().chain(self.0.values().map(Some));
        previous.zip(self.0.values()).map(|(old, new)| change(old, new)).collect()
    }
}

fn change(old: Option<&Tenure>, new: &Tenure) -> LeaderChange {
    // The new leader's measurements say nothing about a leader that it has never heard.
    let takeover = new.takeover.filter(|takeover| takeover.previous_term == old.map(|old| old.term));
    let end = old.and_then(|old| old.end.as_ref());
    let (from, to) = (old.map(|old| old.leader), new.leader);
    let silence = takeover.and_then(|takeover| takeover.silent_ms).map(format_span);
    let reason = match (from, silence, end.map(|end| &end.reason)) {
        (None, ..) if takeover.is_some() => "the cluster started".to_owned(),
        (None, ..) => "the records begin here".to_owned(),
        (Some(from), _, Some(end)) if from == to => format!("node {from} {end}, and was elected again"),
        (Some(from), Some(silence), Some(end)) => format!("node {from} was silent for {silence}: it {end}"),
        (Some(from), Some(silence), None) => format!("node {from} was silent for {silence}"),
        (Some(from), None, Some(end)) => format!("node {from} {end}"),
        (Some(from), None, None) if takeover.is_some() => format!("node {from} handed over"),
        (Some(_), None, None) if new.takeover.is_none() => format!("node {to} has not reported why it campaigned"),
        (Some(from), None, None) if from == to => format!("node {from} crashed or was killed, and was elected again"),
        (Some(from), None, None) => format!("node {from} went silent while node {to} was down or cut off"),
    };
    let by_wall_clocks = end.and_then(|end| u64::try_from(new.began_ms.saturating_sub(end.at_ms)).ok());
    let gap_ms = takeover.and_then(|takeover| takeover.gap_ms).or(by_wall_clocks);
    LeaderChange { at_ms: new.began_ms, term: new.term, from, to, gap_ms, reason }
}
