//! The part of a run's grant that makes it a check.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Identity, SettingsHashes};

/// The wait for a picture that keeps failing. Each attempt costs a write, and some pictures never come.
pub const PICTURE_WAIT_MAX_MS: i64 = 7 * 24 * 3600 * 1000;

/// What a scraper should find at the address of a tracked product.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "ExpectedProduct")]
pub struct Expectation {
    /// Null if any product is accepted.
    pub identity: Option<Identity>,
    /// The scraper repeats these in its result.
    pub settings: SettingsHashes,
    /// Whether the user has changed how the price is read, so that another price is a correction.
    pub is_correction: bool,
    /// Number of the failed checks since the last good one.
    pub failures: u32,
    /// Where the picture was last sought.
    pub picture_source: Option<String>,
    /// When it is tried again, if it has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub picture_retry_at_ms: Option<i64>,
}

impl Expectation {
    /// Returns whether a check should fetch the picture at `url`.
    pub fn wants_picture(&self, url: &str, now_ms: i64) -> bool {
        let is_known = self.picture_source.as_deref().is_some_and(|known| is_same_picture(known, url));
        // A time beyond the longest wait comes from a clock that was ahead.
        let is_due = |at_ms: i64| !(1..=PICTURE_WAIT_MAX_MS).contains(&at_ms.saturating_sub(now_ms));
        !is_known || self.picture_retry_at_ms.is_some_and(is_due)
    }
}

/// Compares two URLs without their queries, which shops vary.
pub fn is_same_picture(one: &str, other: &str) -> bool {
    one.split('?').next() == other.split('?').next()
}
