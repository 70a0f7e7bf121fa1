//! Extracts items and links from the body of a page.

pub(crate) mod content;
mod document;
pub(crate) mod draft;
pub(crate) mod fields;
mod items;
mod keys;
mod links;
pub(crate) mod obstacle;
mod paging;
mod released_encoding;
mod released_keys;
mod search;
#[cfg(test)]
mod tests;

use std::time::Duration;

use symphony_extract::html::{Deadline, Unreadable};
use thiserror::Error;
use url::Url;

use self::document::Document;
pub use self::fields::as_text;
pub(crate) use self::search::{item_path, looks_like_an_item};
use crate::{
    extract::content::PageContent,
    page::FetchedPage,
    plan::{SitePlan, json_path},
};

/// Longest time to read a page. Some pages take time proportional to the square of their length.
const READ_TIME_MAX: Duration = Duration::from_secs(20);

/// A page, and what is wanted from it.
pub(crate) struct Request<'a> {
    pub(crate) plan: &'a SitePlan,
    /// The URL that was fetched.
    pub(crate) url: &'a Url,
    /// The URL that identifies the page.
    pub(crate) page_url: &'a Url,
    /// Whether the search for items also wants the links of an item page.
    pub(crate) explore: bool,
    /// Time of the items, in milliseconds since the Unix epoch.
    pub(crate) scraped_at_ms: i64,
}

/// Why a page yields nothing.
#[derive(Debug, Error)]
pub(crate) enum ExtractError {
    #[error(transparent)]
    Limit(#[from] Unreadable),
    #[error("the answer is not valid JSON: {0}")]
    Json(#[from] serde_json::Error),
    #[error("the JSON has more than {} values, of which an object counts as eight", document::JSON_VALUES_MAX)]
    JsonSize,
    /// The path.
    #[error("the JSONPath {0:?} has more than {max} matches on its way: make it more exact", max = json_path::JSON_MATCHES_MAX)]
    JsonMatches(String),
    /// The media type.
    #[error("{0} is not HTML")]
    NoPage(String),
}

/// Extracts the content of a page.
pub(crate) fn extract(request: &Request<'_>, page: &FetchedPage) -> Result<PageContent, ExtractError> {
    extract_until(request, page, Deadline::after(READ_TIME_MAX))
}

fn extract_until(request: &Request<'_>, page: &FetchedPage, deadline: Deadline) -> Result<PageContent, ExtractError> {
    let plan = request.plan;
    let mut content = PageContent::default();
    let document = Document::parse(request, page, deadline, &mut content)?;
    if plan.items_on.as_ref().is_none_or(|pattern| pattern.matches(request.url)) {
        content.matched.insert("items_on".to_owned());
        items::collect(request, &document, &mut content)?;
    }
    let has_values = content.items.iter().any(|found| !found.item.fields.is_empty());
    if let Some(to) = links::refresh(request, &document, has_values) {
        return Ok(PageContent { refresh: Some(to), explored: true, ..PageContent::default() });
    }
    links::collect(request, &document, page.next_link.as_deref(), &mut content);
    if let Some(path) = document.excessive_path.get() {
        return Err(ExtractError::JsonMatches(path.clone()));
    }
    if !has_values && (content.next.is_empty() || plan.next.is_none()) {
        content.obstacle = document.html.as_ref().and_then(obstacle::find);
    }
    Ok(content)
}
