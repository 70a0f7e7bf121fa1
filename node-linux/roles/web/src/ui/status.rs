//! The pages about the system itself: Cluster, Pipeline and Problems.

mod cluster;
pub(crate) mod live;
mod pipeline;
mod problem_list;
pub(crate) mod problems;
mod timeline;
