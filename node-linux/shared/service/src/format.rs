//! Versions of stored and sent formats.
//!
//! Each format has a number, and data without one have format 1. The number rises only if a reader must understand a
//! change. A reader refuses a higher number than its own, and changes nothing. It accepts unknown fields, and warns.

pub mod request;
pub mod unknown;

use serde_json::Value;
use thiserror::Error;

/// The data have a later format than this program reads. The message follows the name of the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("was written by a later version of Symphony (format {found}; this program reads up to {known})")]
pub struct LaterFormat {
    /// The format of the data.
    pub found: u64,
    pub(crate) known: u64,
}

/// Refuses a format above the `known` one.
pub const fn check(found: u64, known: u64) -> Result<(), LaterFormat> {
    if found > known { Err(LaterFormat { found, known }) } else { Ok(()) }
}

/// Refuses a JSON object whose field `format` is above the `known` one, whatever else it holds.
pub fn check_json(json: &Value, known: u64) -> Result<(), LaterFormat> {
    check(json.get("format").and_then(Value::as_u64).unwrap_or(1), known)
}
