//! The units of the shop's time.

/// Number of price periods since the shop opened.
pub(crate) type Period = u64;

/// Number of seasons since the shop opened.
pub(crate) type Season = u64;
