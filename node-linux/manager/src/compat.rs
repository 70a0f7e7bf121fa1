//! What exists only for earlier releases.

pub mod dead_api;
