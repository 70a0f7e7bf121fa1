//! Keys that the structs of [`crate::Config`] cannot hold, because released structs cannot grow.
//!
//! Users write them in the same sections as all other keys.

use serde::{Deserialize, Serialize};

/// The added keys of all sections.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Additions {
    /// Keys of `[ftp]`.
    pub ftp: FtpAdditions,
}

/// The added keys of `[ftp]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct FtpAdditions {}
