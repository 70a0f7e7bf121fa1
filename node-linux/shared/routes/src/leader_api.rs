//! The part of the leader's API that a manager passes on. The program hands it from one role to the other.

use symphony_service::openapi::Tag;

/// Routes of the leader.
pub struct LeaderApi {
    /// The paths that a manager forwards.
    pub paths: Vec<String>,
    /// Their part of the manager's OpenAPI document.
    pub tags: Vec<Tag>,
}
