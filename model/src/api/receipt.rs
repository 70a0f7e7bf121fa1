//! What the publisher of an item is told about its message.

use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::records::Outcome;

/// The years 2001 to 2286 in seconds. As milliseconds, these times lie in the first months of 1970.
pub const LIKE_SECONDS: Range<i64> = 1_000_000_000..10_000_000_000;

/// Response to `POST /v1/items`: 200, with a result for each item, in the same order.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ItemsResponse")]
pub struct Receipts {
    /// Term of the leader that stored the items.
    pub term: u64,
    /// Outcome of each item.
    pub results: Vec<Receipt>,
}

/// The outcome of one item.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ItemResult")]
pub struct Receipt {
    /// Id of the message, as in the request. A message without one is given one.
    pub message_id: String,
    /// Outcome.
    pub outcome: Outcome,
    /// The item is older than the stored one, which stays. It fires no rule.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outdated: bool,
    /// The outdated item is in the history, at its own time.
    // A leader of release 0.2.7 drops it instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub late: bool,
    /// Why the item is refused, if the conflict is not one of its `message_id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// What is wrong with the item's time, or that its data were erased, for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

impl Receipt {
    /// Returns the receipt of an item of the time `at_ms`. `newer_at_ms` is the time of the state that has made it outdated.
    pub fn new(message_id: String, outcome: Outcome, at_ms: i64, newer_at_ms: Option<i64>) -> Self {
        let late = newer_at_ms.is_some();
        Self { message_id, outcome, outdated: late, late, reason: None, warning: time_warning(at_ms, newer_at_ms) }
    }

    /// Returns the receipt of an item that an erasure keeps out.
    pub fn erased(message_id: String) -> Self {
        let warning = Some("the item is not stored, because its data of that time were erased".to_owned());
        Self { message_id, outcome: Outcome::Duplicate, outdated: false, late: false, reason: None, warning }
    }

    /// Returns the receipt of an item that is refused.
    pub fn refused(message_id: String, reason: String) -> Self {
        let reason = Some(reason);
        Self { message_id, outcome: Outcome::Conflict, outdated: false, late: false, reason, warning: None }
    }
}

/// Returns whether a time that should count milliseconds seems to count seconds.
pub fn is_in_seconds(at_ms: i64) -> bool {
    LIKE_SECONDS.contains(&at_ms)
}

/// Returns what is wrong with the time of an item, if anything is. The arguments are those of [`Receipt::new`].
pub fn time_warning(at_ms: i64, newer_at_ms: Option<i64>) -> Option<String> {
    let seconds = is_in_seconds(at_ms)
        .then(|| format!("scraped_at_ms must count milliseconds, but {at_ms} looks like seconds: multiply it by 1000"));
    let outdated = newer_at_ms.map(|newer_at_ms| {
        format!(
            "the item is late, and only enters the history: it has the time {at_ms}, and the stored one {newer_at_ms}"
        )
    });
    match (seconds, outdated) {
        (Some(seconds), Some(outdated)) => Some(format!("{seconds}; {outdated}")),
        (seconds, outdated) => seconds.or(outdated),
    }
}
