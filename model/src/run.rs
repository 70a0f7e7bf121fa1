//! Messages about a run of the scraper: its start, the items that are gone, and its result.
//!
//! They travel in the queue of the items. Times are by the scraper's clock, in milliseconds since the Unix epoch.

pub mod check;
mod site;

use serde::{Deserialize, Serialize};

use self::check::{CheckResult, Failure, ProblemCause};
pub use self::site::SiteRuns;

/// A message about a run, and the body of `POST /v1/runs`. Repeating it changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RunMessage {
    /// Configured name of the site.
    #[schemars(length(min = 1, max = 512))]
    pub site: String,
    /// When the run started.
    pub started_at_ms: i64,
    /// Ids of items that the site no longer has. An item that was scraped after `started_at_ms` stays.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = RunMessage::GONE_MAX))]
    pub gone: Vec<String>,
    /// The result, in the last message of a run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<RunResult>,
}

impl RunMessage {
    /// Media type in the queue.
    pub const CONTENT_TYPE: &str = "application/vnd.symphony.run+json";

    /// Most ids in one message.
    pub const GONE_MAX: usize = 500;
}

/// Body of `POST /v1/runs/batch`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RunBatch {
    /// The messages, in the order of the queue. After a failure, the first ones may be stored.
    #[schemars(length(max = RunBatch::MESSAGES_MAX))]
    pub messages: Vec<RunMessage>,
}

impl RunBatch {
    /// Most messages.
    pub const MESSAGES_MAX: usize = 100;
}

/// The result of a run. The database stores this as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct RunResult {
    /// When the run ended.
    pub finished_at_ms: i64,
    /// When the next run is due, if there is one.
    pub next_at_ms: Option<i64>,
    /// The interval of a tracked product. Its next check may be due sooner: with its shop, or as a retry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub every_ms: Option<i64>,
    /// Whether every page was visited, and every known item was seen or is gone.
    pub complete: bool,
    /// Items that the run has seen.
    pub items_seen: u64,
    /// Seen items that are new.
    pub items_new: u64,
    /// Seen items that have changed or are back.
    pub items_changed: u64,
    /// Items that this run was the first to miss.
    pub items_gone: u64,
    /// Pages that could not be fetched.
    pub errors: u64,
    /// Problems, the gravest first.
    pub findings: Vec<RunFinding>,
    /// File names of the run's reports.
    pub reports: Vec<String>,
    /// Known items that the run could not read. Those of start pages come first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = RunMessage::GONE_MAX))]
    pub unread: Vec<UnreadItem>,
    /// The first start pages that the run could not read, if the site has several.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unread_pages: Vec<UnreadPage>,
    /// What was at the address of a tracked product.
    #[serde(rename = "product", skip_serializing_if = "Option::is_none")]
    pub check: Option<CheckResult>,
}

/// An item whose page has failed, or no longer shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct UnreadItem {
    /// Its id.
    pub id: String,
    /// Whether that page is in the site's `start`, so that somebody tracks this very product.
    pub is_start: bool,
}

/// A start page that has failed, or shows no product although it should. It may never have had an item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct UnreadPage {
    /// The URL after redirects, without user and password.
    pub url: String,
    /// Why the page was not read.
    pub reason: String,
}

impl RunResult {
    /// Returns why the check of a managed site has failed. Stored results of release 0.2.1, and runs that could not start, have
    /// only findings.
    pub fn check_failure(&self) -> Option<Failure> {
        if let Some(check) = &self.check {
            return check.failure.clone();
        }
        let finding = self.findings.iter().find(|finding| finding.broken)?;
        Some(Failure::new(ProblemCause::Failed, &finding.text))
    }

    /// Returns whether the run has found an item as it is stored. A run sends only the items that have changed.
    pub fn confirms(&self, item_id: &str) -> bool {
        !self.is_broken() && self.items_seen > 0 && self.unread.iter().all(|unread| unread.id != item_id)
    }

    /// Returns whether the site cannot be read as it is configured.
    pub fn is_broken(&self) -> bool {
        self.findings.iter().any(|finding| finding.broken)
    }
}

/// A problem of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RunFinding {
    /// Whether the site cannot be read because of it.
    pub broken: bool,
    /// The problem and its remedy.
    pub text: String,
}

/// Response to `POST /v1/runs`: 200.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RunResponse {
    /// Term of the leader that stored the message.
    pub term: u64,
    /// Items that were marked as gone.
    pub gone: u64,
}

/// Returns whether the last part of a path is the name of a report.
pub fn is_report(path: &str) -> bool {
    has_report_name(path.rsplit('/').next().unwrap_or(path))
}

/// Returns whether a path below `ftp.folder` could be that of a report.
pub fn has_report_name(path: &str) -> bool {
    split_report_name(path).is_some()
}

/// What the name of a report tells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportName<'a> {
    /// The [`file_name`](crate::definition::file_name) of its site.
    pub site: &'a str,
    /// The time of its run, to the second.
    pub started_at_ms: i64,
}

impl<'a> ReportName<'a> {
    /// Reads the last part of a path; none if that is not the name of a report.
    pub fn from_path(path: &'a str) -> Option<Self> {
        let (site, time) = split_report_name(path.rsplit('/').next()?)?;
        let format = time::macros::format_description!("[year][month][day]T[hour][minute][second]Z");
        let time = time::PrimitiveDateTime::parse(time, format).ok()?;
        Some(Self { site, started_at_ms: time.assume_utc().unix_timestamp() * 1000 })
    }
}

/// Returns the site and the time in the name of a report.
fn split_report_name(name: &str) -> Option<(&str, &str)> {
    let Some((stem, "json" | "csv")) = name.rsplit_once('.') else { return None };
    let is_part = |part: &str| has_shape(part, "part000of000");
    let stem = stem.rsplit_once('-').filter(|(_, last)| is_part(last)).map_or(stem, |(stem, _)| stem);
    let mut parts = stem.rsplitn(3, '-');
    let (mark, time, site) = (parts.next()?, parts.next()?, parts.next()?);
    let is_report = mark.len() == 8
        && mark.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
        && has_shape(time, "00000000T000000Z")
        && !site.is_empty()
        && site.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z' | b'_' | b'-'));
    is_report.then_some((site, time))
}

/// Compares a text with a shape in which `0` stands for a digit.
fn has_shape(text: &str, shape: &str) -> bool {
    let fits = |(byte, wanted): (u8, u8)| if wanted == b'0' { byte.is_ascii_digit() } else { byte == wanted };
    text.len() == shape.len() && text.bytes().zip(shape.bytes()).all(fits)
}
