//! Keys that the structs of [`crate::Config`] cannot hold, because released structs cannot grow.
//!
//! Users write them in the same sections as all other keys.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::PathPattern;

/// The added keys of all sections.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Additions {
    /// Keys of `[ftp]`.
    pub ftp: FtpAdditions,
    /// Keys of `[retention]`.
    pub retention: RetentionAdditions,
}

/// The added keys of `[ftp]`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct FtpAdditions {
    /// Levels of subfolders whose files are fetched.
    pub depth: u8,
    /// Files that are fetched, beside the scraper's reports.
    pub include: Vec<PathPattern>,
    /// Files and folders that are left alone, and are no problem.
    pub exclude: Vec<PathPattern>,
    /// Time for which a manager must have seen a file unchanged before it fetches it.
    #[serde(with = "crate::duration")]
    pub age_min: Duration,
}

impl Default for FtpAdditions {
    fn default() -> Self {
        let include = PathPattern::try_from("*".to_owned()).into_iter().collect();
        Self { depth: 0, include, exclude: Vec::new(), age_min: Duration::ZERO }
    }
}

/// The added keys of `[retention]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct RetentionAdditions {
    /// Other people's files on the FTP server, after they were stored; none for ever.
    #[serde(with = "crate::limit")]
    pub ftp_foreign: Option<Duration>,
}
