//! What exists only for earlier releases.

#[cfg(feature = "sql")]
mod mails;
#[cfg(feature = "udp")]
pub(crate) mod metrics;
pub(crate) mod names;
