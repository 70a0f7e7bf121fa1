//! The flash of releases 0.0 and 0.1.

pub(crate) mod map;
