//! The list of stored files.

pub(crate) mod files;
