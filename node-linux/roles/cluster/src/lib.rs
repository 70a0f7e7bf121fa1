//! The election as a service: members, keys, history, and the roles `node` and `exec`. It knows nothing of items.
//!
//! - `running_node`: starts and stops a node, for the roles `web`, `node` and `exec`.
//! - `election`: founding or joining a cluster; addresses in the shared value; `/leader`; changes of members over HTTP.
//! - `election::discovery`, `election::split_brain`: asks the members before a first start; the alarm about a second
//!   cluster.
//! - `election::waiting`: `/leader?wait` and `/leader/events`.
//! - `operate`: the node's side of `status` (`report.rs`), `history`, `switchover`, `pause` and `record`: it asks the
//!   other members.
//! - `keys`: the reload of the key file on SIGHUP.
//! - `role`, `hook`, `check`: roles `node` and `exec`; the hook; `node.check`.
//! - `exec`: `symphony exec`: when the program may run, and the guard process that ends it.
//! - `floating`: keeps `node.floating` on the leader, with a lifetime within the lease.
//! - `claim`: the claim that program and hook hold on the exclusive lease, or on that lifetime.
//! - `job`, `operate::successor`: the state of program and check; when a node is reluctant; where a failed program
//!   goes.
//! - `executable`, `processes`, `process_tree`, `orphans`: finds programs; finds, ends and reaps processes.
//! - The folder `macos`: replaces `exec` and `floating`, which need Linux, with refusals.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

#![cfg_attr(target_os = "macos", allow(dead_code, reason = "`exec` and `floating` are the only users of some items"))]

mod check;
mod claim;
mod duration;
pub mod election;
mod error;
#[cfg_attr(target_os = "macos", path = "macos/exec.rs")]
pub mod exec;
pub mod executable;
#[cfg_attr(target_os = "macos", path = "macos/floating.rs")]
pub mod floating;
mod hook;
pub mod job;
pub mod keys;
pub mod metric_help;
pub mod operate;
mod orphans;
mod process_tree;
mod processes;
pub mod role;
mod running_node;

pub use error::NodeError;
pub use running_node::RunningNode;
