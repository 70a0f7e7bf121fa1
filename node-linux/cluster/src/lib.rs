//! The election as a service: members, keys, history, and the roles `node` and `exec`. It knows nothing of items.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod election;
mod error;
pub mod exec;
pub mod keys;
pub mod metric_help;
pub mod operate;
pub mod role;
mod running_node;

pub use error::NodeError;
pub use running_node::RunningNode;
