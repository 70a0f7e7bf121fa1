//! What exists only for earlier releases.

pub(crate) mod dead_api;
pub(crate) mod leadership;
pub(crate) mod log_filter;
pub(crate) mod names;
pub(crate) mod run_error;
