//! What exists only for earlier releases.

pub(crate) mod leadership;
pub(crate) mod names;
