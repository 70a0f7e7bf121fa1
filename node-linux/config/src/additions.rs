//! Keys that the structs of [`crate::Config`] cannot hold, because released structs cannot grow.
//!
//! Users write them in the same sections as all other keys.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use symphony_model::feed::FeedSettings;

use crate::{AlertSettings, PathPattern};

/// The added keys of all sections.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Additions {
    /// Keys of `[node]`.
    pub node: NodeAdditions,
    /// Keys of `[ftp]`.
    pub ftp: FtpAdditions,
    /// Keys of `[retention]`.
    pub retention: RetentionAdditions,
    /// Keys of `[web]`.
    pub web: WebAdditions,
    /// Keys of `[mail]`.
    pub mail: MailAdditions,
    /// Keys of `[scraper]`.
    pub scraper: ScraperAdditions,
    /// The list `[[alerts]]`.
    #[serde(skip)]
    pub alerts: Vec<AlertSettings>,
    /// The list `[[feeds]]`.
    #[serde(skip)]
    pub feeds: Vec<FeedSettings>,
}

/// The added keys of `[node]`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct NodeAdditions {
    /// Time from SIGTERM to SIGKILL for the program of `exec`, as long as the lease is renewed.
    #[serde(with = "crate::duration")]
    pub stop_timeout: Duration,
    /// A shell command that must exit with 0, or an HTTP URL that must answer with 2xx.
    pub check: Option<String>,
    /// What the check tests.
    pub check_scope: CheckScope,
    /// Time from the end of a check to the start of the next.
    #[serde(with = "crate::duration")]
    pub check_interval: Duration,
    /// Time after which a check has failed.
    #[serde(with = "crate::duration")]
    pub check_timeout: Duration,
    /// Failures in a row that make the node unhealthy.
    pub check_failures: u16,
    /// Passes in a row that make it healthy again.
    pub check_passes: u16,
    /// Time that the program has after its start to pass the check.
    #[serde(with = "crate::duration")]
    pub check_grace: Duration,
}

impl NodeAdditions {
    /// Returns the check if it is a URL.
    #[must_use]
    pub fn check_url(&self) -> Option<&str> {
        let is_scheme = |text: &str| text.chars().all(|letter| letter.is_ascii_alphabetic());
        self.check.as_deref().map(str::trim).filter(|check| check.split_once("://").is_some_and(|url| is_scheme(url.0)))
    }
}

impl Default for NodeAdditions {
    fn default() -> Self {
        Self {
            stop_timeout: Duration::from_secs(30),
            check: None,
            check_scope: CheckScope::Node,
            check_interval: Duration::from_secs(1),
            check_timeout: Duration::from_secs(2),
            check_failures: 3,
            check_passes: 2,
            check_grace: Duration::from_secs(30),
        }
    }
}

/// What `node.check` tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CheckScope {
    /// Whether this node could lead. The check runs all the time.
    Node,
    /// Whether the program of `exec` works. The check runs only while the program does.
    Program,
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
    /// The history of items; none for ever.
    #[serde(with = "crate::limit")]
    pub changes: Option<Duration>,
}

/// The added keys of `[web]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct WebAdditions {
    /// Base URL at which users reach the pages, for the links in mails.
    pub public_url: Option<String>,
}

/// The added keys of `[mail]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct MailAdditions {
    /// Whether each run that has changed something causes a mail. By default it does unless there are `[[alerts]]`.
    pub run_digest: Option<bool>,
    /// Whether each of the scraper's reports causes a mail, as other files do.
    pub reports: bool,
}

/// The added keys of `[scraper]`. With both switched off, the scraper's output is that of release 0.1.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct ScraperAdditions {
    /// Whether the CSV report begins with a byte order mark.
    pub csv_byte_order_mark: bool,
    /// Whether the queue also gets messages about runs: their start, gone items and result.
    pub run_messages: bool,
}

impl Default for ScraperAdditions {
    fn default() -> Self {
        Self { csv_byte_order_mark: true, run_messages: true }
    }
}
