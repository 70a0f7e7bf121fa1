//! A fetched page: what `fetch` returns and `extract` reads.

use serde::{Deserialize, Serialize};

use crate::memory::BodyReservation;

/// A response with a body.
#[derive(Debug, Default)]
pub(crate) struct FetchedPage {
    pub(crate) body: Vec<u8>,
    /// The codings of the body that are not undone yet.
    pub(crate) codings: Option<String>,
    /// Whether the body was cut at the limit.
    pub(crate) cut: bool,
    /// Media type with its parameters.
    pub(crate) content_type: Option<String>,
    pub(crate) validators: Validators,
    /// The next page that the header `Link` names, as it is written.
    pub(crate) next_link: Option<String>,
    /// All headers, if it is a price list.
    pub(crate) list_headers: Vec<(String, String)>,
    /// Whether the status is not 2xx.
    pub(crate) has_error_status: bool,
    pub(crate) reservation: BodyReservation,
}

impl FetchedPage {
    /// Returns a page that was not fetched.
    pub(crate) fn new(body: Vec<u8>, content_type: Option<String>) -> Self {
        Self { body, content_type, ..Self::default() }
    }

    /// Returns whether this is HTML, or has no media type.
    pub(crate) fn is_html(&self) -> bool {
        let Some(content_type) = &self.content_type else { return true };
        let essence = content_type.split(';').next().unwrap_or_default().trim();
        ["text/html", "application/xhtml+xml"].iter().any(|html| essence.eq_ignore_ascii_case(html))
    }
}

/// Validators of a page (RFC 9110, 8.8).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Validators {
    pub(crate) etag: Option<String>,
    pub(crate) last_modified: Option<String>,
}

impl Validators {
    pub(crate) fn is_empty(&self) -> bool {
        self.etag.is_none() && self.last_modified.is_none()
    }

    /// Returns whether a request with the `earlier` validators may get a 304 for this page.
    pub(crate) fn matches(&self, earlier: &Self) -> bool {
        match (&earlier.etag, &earlier.last_modified) {
            (Some(_), _) => self.etag == earlier.etag,
            (None, Some(_)) => self.last_modified == earlier.last_modified,
            (None, None) => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(content_type: Option<&str>, body: &[u8]) -> FetchedPage {
        let content_type = content_type.map(str::to_owned);
        FetchedPage::new(body.to_vec(), content_type)
    }

    #[test]
    fn only_html_is_read() {
        for (content_type, expected) in [
            (None, true),
            (Some("text/html"), true),
            (Some("TEXT/HTML;charset=utf-8"), true),
            (Some("application/xhtml+xml"), true),
            (Some("application/pdf"), false),
            (Some("text/plain"), false),
        ] {
            assert_eq!(page(content_type, b"").is_html(), expected, "{content_type:?}");
        }
    }
}
