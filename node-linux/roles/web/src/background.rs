//! The tasks that every web node runs, whether it leads or not.

pub(crate) mod config_sync;
pub(crate) mod database_health;
pub(crate) mod failovers;
pub(crate) mod faults;
pub(crate) mod general_settings;
pub(crate) mod handover;
pub(crate) mod row_counts;
pub(crate) mod shared_database;
pub(crate) mod watchdog;

use serde::{Serialize, de::DeserializeOwned};

/// Converts a report of this node as a manager would read it over HTTP, so that both roles judge alike.
fn as_over_http<T: DeserializeOwned>(report: impl Serialize) -> Option<T> {
    serde_json::to_value(report).and_then(serde_json::from_value).ok()
}
