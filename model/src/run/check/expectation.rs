//! The part of a run's grant that makes it a check.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Identity, SettingsHashes};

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
