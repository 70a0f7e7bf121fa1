//! The lease under which a scraper runs a site, and the progress that it reports when it renews the lease.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Time for which a scraper may fetch after the leader has answered it, in milliseconds.
pub const LEASE_MS: u64 = 15_000;

/// Time after its last poll at which a scraper counts as dead. It has stopped fetching by then.
pub const SILENT_AFTER_MS: i64 = LEASE_MS.cast_signed() + 5_000;

/// How far a run has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunProgress {
    /// Pages that it has visited.
    pub pages_visited: u64,
    /// Known pages that it has not visited yet.
    pub pages_waiting: u64,
    /// Items that it has found.
    pub items_seen: u64,
}
