//! What exists only for earlier releases.

pub(crate) mod hidden;
#[cfg(feature = "sql")]
mod mails;
pub(crate) mod names;
