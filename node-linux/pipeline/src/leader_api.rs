//! The part of the leader's API that a manager passes on. The program hands it from one role to the other.

use symphony_service::openapi::Operation;

/// Routes of the leader.
pub struct LeaderApi {
    /// Their paths, besides those of sites, feeds and rules.
    pub paths: Vec<&'static str>,
    /// Their descriptions, by the name of their group.
    pub groups: Vec<(&'static str, Vec<Operation>)>,
}
