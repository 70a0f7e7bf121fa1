//! The stored record of a reported outage, and the rule for its end.
//!
//! The *calm* is the time since a product has last entered or left the outage. An outage ends at a good check after
//! enough calm. That of a shop also waits for the shop's other products.
//!
//! | outage | calm | with daily checks |
//! |---|---|---|
//! | a shop does not answer, or a page is wrong | none | the first good check |
//! | the connection is lost | 2 intervals, at most 14 days | 2 days |
//! | a shop refuses the requests | 10 intervals, at most 14 days | 10 days |
//! | any that has returned within 30 days (a *relapse*) | 30 days | 30 days |
//!
//! So a shop that is down every weekend causes a start, an end, one more start, and then nothing until it has worked
//! for a month.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use symphony_model::{
    notice::{KeyName, NoticeKey, Phase, Subject},
    run::check::ProblemCause,
};

use super::{HealthNotice, OutageReport};
use crate::watchlist::product::Product;

const DAY_MS: i64 = 86_400_000;

/// An outage that returns within this time is a relapse. A relapse also needs this much calm to end.
const RELAPSE_WITHIN_MS: i64 = 30 * DAY_MS;

/// Intervals of calm that end a refusal. A shop that refuses one request in three often lets a few rounds pass.
const REFUSAL_CALM_INTERVALS: i64 = 10;

/// Intervals of calm that end the loss of the connection. One good round between two bad ones does not.
const CONNECTION_CALM_INTERVALS: i64 = 2;

/// Longest calm that an outage needs unless it has returned. Ten weekly checks would take too long.
const CALM_MAX_MS: i64 = 14 * DAY_MS;

/// What fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum OutageKind {
    /// Nearly all shops.
    Connection,
    /// The requests to a shop. One that refuses often answers 403, 429 and 503 in turn.
    Access,
    /// The pages of some products.
    Page(ProblemCause),
}

/// An outage. The database stores this as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Outage {
    pub(super) kind: OutageKind,
    /// Time of its notice.
    pub(super) reported_at_ms: i64,
    /// When a product has last entered or left it. The calm counts from here.
    pub(super) changed_at_ms: i64,
    pub(super) is_refusal: bool,
    pub(super) is_recurring: bool,
    /// Whether the connection was down when it was last looked at.
    pub(super) is_down: bool,
    pub(super) has_ended: bool,
    /// The receivers that have had its notice.
    told: BTreeSet<u32>,
    /// The receivers that have had that notice or an earlier one, and none of an end.
    awaiting_end: BTreeSet<u32>,
    /// The receivers in `awaiting_end` that have had the notice of an earlier outage, which has not ended.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    told_earlier: BTreeSet<u32>,
}

/// Tells an outage from the others of its shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutageId {
    /// What fails, as the keys of notices spell it: `Connection`, `Access` or, for example, `Page(NoPrice)`.
    pub kind: String,
    /// Time of its notice.
    pub reported_at_ms: i64,
}

impl OutageId {
    /// Returns the subject of the notices that a check at `shop` causes.
    pub fn subject(&self, shop: &str) -> Subject {
        Subject::Outage { kind: self.kind.clone(), shop: KeyName::new(shop) }
    }

    /// Returns whether a key names an outage of this kind and time, at any shop.
    pub fn has_key(&self, key: &NoticeKey) -> bool {
        key.at_ms == self.reported_at_ms && matches!(&key.subject, Subject::Outage { kind, .. } if *kind == self.kind)
    }
}

impl OutageKind {
    /// Returns the kind as the keys of notices spell it. A released key never changes.
    fn key(self) -> &'static str {
        match self {
            Self::Connection => "Connection",
            Self::Access => "Access",
            Self::Page(ProblemCause::Blocked) => "Page(Blocked)",
            Self::Page(ProblemCause::Missing) => "Page(Missing)",
            Self::Page(ProblemCause::NoItem) => "Page(NoProduct)",
            Self::Page(ProblemCause::NoPrice) => "Page(NoPrice)",
            Self::Page(ProblemCause::PickLost) => "Page(PickLost)",
            Self::Page(ProblemCause::OtherItem) => "Page(OtherProduct)",
            Self::Page(ProblemCause::VariantGone) => "Page(VariantGone)",
            Self::Page(ProblemCause::Currency) => "Page(Currency)",
            Self::Page(ProblemCause::Overdue) => "Page(Overdue)",
            Self::Page(ProblemCause::Failed) => "Page(Failed)",
        }
    }
}

impl From<ProblemCause> for OutageKind {
    fn from(cause: ProblemCause) -> Self {
        if matches!(cause, ProblemCause::Blocked | ProblemCause::Failed) { Self::Access } else { Self::Page(cause) }
    }
}

impl Outage {
    /// Returns its id.
    pub fn id(&self) -> OutageId {
        OutageId { kind: self.kind.key().to_owned(), reported_at_ms: self.reported_at_ms }
    }

    /// Returns whether it is the loss of the connection, whose notice the check of any shop may have caused.
    pub fn is_of_all_shops(&self) -> bool {
        self.kind == OutageKind::Connection
    }

    /// Notes that the notice has not reached a receiver. That receiver gets no notice of the end either, unless it
    /// knows of an earlier outage. It does get one of the next failure.
    pub fn withdraw(&mut self, receiver: u32) {
        self.told.remove(&receiver);
        if !self.told_earlier.contains(&receiver) {
            self.awaiting_end.remove(&receiver);
        }
    }

    /// Returns an outage that follows the `last` one of its kind.
    pub(super) fn new(kind: OutageKind, now_ms: i64, is_recurring: bool, last: Option<Self>) -> Self {
        let told_earlier = last.filter(|last| !last.has_ended).map(|last| last.awaiting_end).unwrap_or_default();
        Self {
            kind,
            reported_at_ms: now_ms,
            changed_at_ms: now_ms,
            is_refusal: false,
            is_recurring,
            is_down: false,
            has_ended: false,
            told: BTreeSet::new(),
            awaiting_end: told_earlier.clone(),
            told_earlier,
        }
    }

    /// Returns whether a product's failure of this kind is the same problem. A wrong page is a problem of its own.
    pub(super) fn concerns(&self, product: &Product) -> bool {
        !matches!(self.kind, OutageKind::Page(_)) || product.is_part_of(self.kind)
    }

    /// Returns whether a product's failure is a relapse.
    pub(super) fn returns_with(&self, product: &Product, now_ms: i64) -> bool {
        self.concerns(product) && self.calm_ms(now_ms) < RELAPSE_WITHIN_MS
    }

    pub(super) fn is_forgotten(&self, now_ms: i64) -> bool {
        self.has_ended && self.calm_ms(now_ms) >= RELAPSE_WITHIN_MS
    }

    /// Returns whether no product has entered or left the outage for long enough. The time is measured in intervals of
    /// `product`.
    pub(super) fn is_calm(&self, product: &Product, now_ms: i64) -> bool {
        let needed_ms = match self.kind {
            _ if self.is_recurring => RELAPSE_WITHIN_MS,
            OutageKind::Connection => product.intervals_ms(CONNECTION_CALM_INTERVALS).min(CALM_MAX_MS),
            OutageKind::Access if self.is_refusal => product.intervals_ms(REFUSAL_CALM_INTERVALS).min(CALM_MAX_MS),
            OutageKind::Access | OutageKind::Page(_) => 0,
        };
        self.calm_ms(now_ms) >= needed_ms
    }

    /// Returns the time since its last change; zero if the clock was set back to before that.
    pub(super) fn calm_ms(&self, now_ms: i64) -> i64 {
        now_ms.saturating_sub(self.changed_at_ms).max(0)
    }

    pub(super) fn end_if_calm(&mut self, product: &Product, now_ms: i64) {
        self.has_ended |= self.is_calm(product, now_ms);
    }

    /// Notes that some receivers know of it. Returns those that did not.
    pub(super) fn tell(&mut self, receivers: &BTreeSet<u32>) -> BTreeSet<u32> {
        let untold = receivers - &self.told;
        self.told.extend(receivers);
        self.awaiting_end.extend(receivers);
        untold
    }

    /// Returns its notice, for those receivers that have not had it.
    pub(super) fn report_start(&mut self, receivers: &BTreeSet<u32>) -> OutageReport {
        let is_recurring = self.is_recurring;
        let notice = match self.kind {
            OutageKind::Connection => HealthNotice::Disconnected { is_recurring },
            OutageKind::Access | OutageKind::Page(_) => HealthNotice::Unreadable { is_recurring },
        };
        OutageReport { notice, outage: self.id(), phase: Phase::Begin, receivers: self.tell(receivers) }
    }

    /// Returns the notice of its end, for those receivers that wait for it; none while it lasts.
    pub(super) fn report_end(&mut self, receivers: &BTreeSet<u32>) -> Option<OutageReport> {
        if !self.has_ended {
            return None;
        }
        let notice = match self.kind {
            OutageKind::Connection => HealthNotice::Reconnected,
            OutageKind::Access | OutageKind::Page(_) => HealthNotice::Recovered,
        };
        let receivers = self.awaiting_end.extract_if(.., |receiver| receivers.contains(receiver)).collect();
        Some(OutageReport { notice, outage: self.id(), phase: Phase::End, receivers })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_outage_keeps_the_key_of_its_notices() {
        for (stored, key) in [
            (r#""access""#, "Access"),
            (r#"{"page": "no_product"}"#, "Page(NoProduct)"),
            (r#"{"page": "other_product"}"#, "Page(OtherProduct)"),
        ] {
            assert_eq!(serde_json::from_str::<OutageKind>(stored).unwrap().key(), key);
        }
    }
}
