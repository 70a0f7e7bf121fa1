//! What exists only for earlier releases.

pub(crate) mod names;
pub(crate) mod run_error;
