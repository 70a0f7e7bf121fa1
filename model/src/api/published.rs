//! The list of a scraper's published messages, by which a manager finds those that the database lacks.

use serde::{Deserialize, Serialize};

/// Path of a scraper's list of sites. The messages of a site are at `PATH/SITE`.
pub const PATH: &str = "/v1/published";

/// Most messages in a page, and most items in a request.
pub const PAGE_LEN_MAX: usize = 2000;

/// Response to `GET /v1/published`: 200.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedSites {
    /// The configured sites.
    pub sites: Vec<PublishedSite>,
}

/// A site of a scraper.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedSite {
    /// Its name in paths.
    pub site: String,
    /// A text that changes whenever its messages may have changed.
    pub version: String,
}

/// Response to `GET /v1/published/SITE?after=ITEM`: 200.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedPage {
    /// The last confirmed message of each item, in the order of the items' ids.
    pub messages: Vec<PublishedMessage>,
    /// The value of `after` for the next page, if there may be one.
    pub next: Option<String>,
}

/// A message that the queue has confirmed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedMessage {
    /// Id of its item.
    pub item: String,
    /// Id of the message.
    pub message_id: String,
    /// Time of scraping in the message, in milliseconds since the Unix epoch.
    pub scraped_at_ms: i64,
}

/// Body of `POST /v1/published/SITE`. The response is [`Changed`](super::Changed), with the number of items that the
/// scraper still had and has published.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishAgain {
    /// Ids of the items.
    pub items: Vec<String>,
}
