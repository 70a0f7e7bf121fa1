//! The keys of a member: their file, and its reload on SIGHUP.

mod hangup;

pub use hangup::{Hangups, LiveKeys, reload_until};
pub use symphony_adapters::keys::{KeyFile, KeyFileError, RotationStep, Stage, generate, load, rotate};
