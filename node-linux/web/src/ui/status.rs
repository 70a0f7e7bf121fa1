//! The pages about the system itself: Cluster, Pipeline and Problems.

mod cluster;
mod list_problems;
pub(crate) mod live;
mod pipeline;
pub(crate) mod problems;
mod timeline;
