//! What every role needs.

pub(crate) mod error;
pub(crate) mod listen;
