//! Codes for a change of leadership.

use serde::{Deserialize, Serialize};

/// How a change of leadership came about. Later versions may add codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(transform = symphony_model::schema::open_enum)]
pub enum ReasonCode {
    /// The cluster started, and this is its first leader.
    ClusterStarted,
    /// The history begins here: the leader before is unknown.
    HistoryBegins,
    /// The old leader was silent: it crashed, or was frozen or cut off. It adds `end_code` if it comes back.
    Silent,
    /// The old leader went silent while the new one was down or cut off.
    SilentUnobserved,
    /// The old leader gave the leadership up. `end_code` says why, if it has reported that.
    SteppedDown,
    /// The leader lost the leadership for the reason in `end_code`, and was elected again.
    Reelected,
    /// The leader crashed or was killed, and was elected again.
    Restarted,
    /// The new leader has not reported why it campaigned.
    Unreported,
    /// A code of a later version.
    #[serde(other)]
    Other,
}
