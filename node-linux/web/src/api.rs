//! The HTTP API for programs: `/v1`, with a file for each subject.

mod authority;
pub(crate) mod channels;
pub(crate) mod cluster;
pub(crate) mod comparison;
pub(crate) mod configuration;
pub(crate) mod definitions;
pub(crate) mod failure;
pub(crate) mod files;
pub(crate) mod imports;
pub(crate) mod items;
pub(crate) mod openapi;
pub(crate) mod previews;
pub(crate) mod runs;
pub(crate) mod settings;
mod uploads;
pub(crate) mod work;
