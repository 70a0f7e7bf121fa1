//! How users steer the cluster: what is tracked, and who does the work.

pub mod definition;
pub mod preview;
pub mod schedule;
pub mod secret;
pub mod work;
