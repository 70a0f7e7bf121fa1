//! The requests that a web node passes on to a manager, because they reach other servers: previews and test alerts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_model::{
    definition::SettingsRequest,
    preview::{PREVIEW_EVENTS_PATH, PREVIEW_EVENTS_TYPE, SITE_PREVIEW_PATH, SitePreview},
};
use symphony_service::openapi::{HttpMethod, Operation};

/// Largest settings in a request, in bytes.
pub const SETTINGS_SIZE_MAX: usize = 256 * 1024;

/// A stored file.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Upload {
    /// SHA-256 of the content.
    pub sha256: String,
    /// Its path in the list of files.
    pub path: String,
    /// The number of pages in which the list has come. Only a list from a URL has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pages: Option<usize>,
}

/// The recipient of a test alert.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct SampleRequest {
    /// Name of a rule. Without this and `channel`, the usual recipients get a mail.
    pub rule: Option<String>,
    /// Name of one of the usual channels.
    pub channel: Option<String>,
}

/// A sample that was accepted.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SentSample {
    /// Where it went, in words.
    pub outcome: String,
}

/// Returns the operation that previews a site.
pub fn site_operation() -> Operation {
    Operation::change::<SitePreview>(
        HttpMethod::Post,
        SITE_PREVIEW_PATH,
        "Read a site with these settings, and store nothing",
    )
    .takes::<SettingsRequest>()
}

/// Returns the operation that previews a site for as long as a check may take.
pub fn site_events_operation() -> Operation {
    let summary = "Read a slow site: a line with `progress` each second, then one with `preview` or `refusal`";
    Operation::new(HttpMethod::Post, PREVIEW_EVENTS_PATH, summary)
        .needs_token()
        .takes::<SettingsRequest>()
        .returns_media(PREVIEW_EVENTS_TYPE)
}

/// Returns the operation that previews the list behind a URL.
pub fn link_operation() -> Operation {
    Operation::change::<Upload>(
        HttpMethod::Post,
        "/v1/previews/link",
        "Fetch and store the list of a feed's `url`, without making items",
    )
    .takes::<SettingsRequest>()
}

/// Returns the operation that sends a test alert.
pub fn sample_operation() -> Operation {
    Operation::change::<SentSample>(HttpMethod::Post, "/v1/samples", "Send a test alert")
        .takes::<SampleRequest>()
        .fails(404, "There is no such rule or channel.")
        .fails(424, "There is no mail server, or the receiver does not take it.")
}
