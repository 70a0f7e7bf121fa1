//! The state of the HTTP handlers of a web node.

use symphony_adapters::{
    database::Database,
    http::{Bearer, Health},
};
use symphony_config as config;

use super::leadership::LeadershipHandle;

/// Shared by all requests. Cheap to clone.
#[derive(Clone)]
pub struct WebState {
    /// The shared database.
    pub database: Database,
    /// Who leads, and whether this node may write.
    pub leadership: LeadershipHandle,
    /// Token of requests that change something.
    pub bearer: Bearer,
    /// Reports the dependency `database`.
    pub health: Health,
    /// How long data are kept.
    pub retention: config::Retention,
}
