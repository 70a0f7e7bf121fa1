//! The requests that a web node passes on to a manager, because they reach other servers: previews and test alerts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_model::steering::{
    definition::SettingsRequest,
    preview::{SITE_PREVIEW_PATH, SitePreview},
};
use symphony_service::openapi::Operation;

/// Largest settings in a request, in bytes.
pub const SETTINGS_SIZE_MAX: usize = 256 * 1024;

/// The paths, which web nodes pass on.
pub const PATHS: [&str; 3] = [SITE_PREVIEW_PATH, "/v1/previews/link", "/v1/samples"];

/// A stored file.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Upload {
    /// SHA-256 of the content.
    pub sha256: String,
    /// Its path in the list of files.
    pub path: String,
}

/// Whom a sample goes to.
#[derive(Deserialize, JsonSchema)]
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

/// Describes the routes for OpenAPI.
pub fn describe() -> Vec<Operation> {
    let [of_site, of_link, samples] = PATHS;
    vec![
        Operation::change::<SitePreview>("post", of_site, "Read a site with these settings, and store nothing")
            .takes::<SettingsRequest>(),
        Operation::change::<Upload>(
            "post",
            of_link,
            "Fetch and store the list of a feed's `url`, without making items",
        )
        .takes::<SettingsRequest>(),
        Operation::change::<SentSample>("post", samples, "Send an invented alert")
            .takes::<SampleRequest>()
            .fails(404, "There is no such rule or channel.")
            .fails(424, "There is no mail server, or the receiver does not take it."),
    ]
}
