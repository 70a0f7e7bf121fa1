//! The private hosts that sites and feeds from the API may reach.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The private addresses that sites and feeds from the API may reach.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reach {
    /// Whether they may reach all.
    pub private_network: bool,
    /// The hosts that they may reach in any case.
    #[serde(default)]
    pub private_hosts: Vec<String>,
}
