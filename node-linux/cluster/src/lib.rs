//! The election as a service: members, keys, history, and the roles `node` and `exec`. It knows nothing of items.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod check;
mod claim;
pub mod election;
mod error;
pub mod exec;
pub mod executable;
mod hook;
pub mod job;
pub mod keys;
pub mod metric_help;
pub mod operate;
mod process_tree;
mod processes;
pub mod role;
mod running_node;

pub use error::NodeError;
pub use running_node::RunningNode;
