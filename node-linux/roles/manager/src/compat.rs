//! Responses with the field names of earlier releases.

pub mod dead_api;
