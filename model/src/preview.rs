//! The preview of a site: the items that a scraper finds at a URL, before anything is stored.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::item::{Item, Money};

/// The path at which web nodes, managers and scrapers take the settings of a site, and answer with its preview.
pub const SITE_PREVIEW_PATH: &str = "/v1/previews/site";

/// The path that takes the same settings, and answers with a [`PreviewEvent`] on each line. One connection carries the
/// whole preview, because the next request may reach another of the processes that share a name.
pub const PREVIEW_EVENTS_PATH: &str = "/v1/previews/site/events";

/// The media type of those lines.
pub const PREVIEW_EVENTS_TYPE: &str = "application/x-ndjson";

/// Largest preview, in bytes: 20 items of up to 256 KiB, and a picture.
pub const PREVIEW_SIZE_MAX: usize = 8 * 1024 * 1024;

/// What the first pages of a site yield.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SitePreview {
    /// The first items.
    pub items: Vec<Item>,
    /// The picture of the first item, as a `data:` URL.
    pub picture: Option<String>,
    /// The amounts on the first page, the nearest to its heading first.
    pub amounts: Vec<ShownAmount>,
    /// Why values may be wrong or missing, in sentences.
    pub warnings: Vec<String>,
    /// Why there is no item, if there is none.
    pub failure: Option<String>,
    /// Whether no page could be fetched.
    pub is_unreachable: bool,
    /// Whether the address answers with a file, such as a price list.
    pub is_file: bool,
    /// Whether the page is empty until its scripts run.
    pub needs_browser: bool,
    /// Whether the shop refuses robots, by its status or with a challenge.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_blocked: bool,
    /// Id of the item of the variant that the address names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub named_variant: Option<String>,
}

/// How far a preview has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PreviewProgress {
    /// The requests that were sent.
    pub requests: u64,
    /// Time before the shop may get the next one.
    pub wait_ms: u64,
}

/// A line of a response at [`PREVIEW_EVENTS_PATH`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PreviewEvent {
    /// The preview goes on.
    Progress(PreviewProgress),
    /// The preview has ended.
    Preview(SitePreview),
    /// The settings cannot be used, for this reason.
    Refusal(String),
}

/// An amount of money that a page shows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ShownAmount {
    /// The amount.
    pub price: Money,
    /// The text around it.
    pub context: String,
    /// A value for `price_hint` or `fields.price.selector` that matches only its element.
    pub selector: String,
    /// Whether the selector counts elements, so that a small change of the page may break it.
    pub is_positional: bool,
    /// Whether it is crossed out.
    pub is_crossed_out: bool,
}
