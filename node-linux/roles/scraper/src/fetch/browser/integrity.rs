//! Finds the style sheets whose links have the attribute `integrity`. The browser refuses an empty substitute for them.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::json;

static LINK: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"(?i)<link\b[^<>]*\bintegrity\s*=[^<>]*").ok());

/// The text of such links in the HTML of a page. The browser requests them before their elements exist.
#[derive(Default)]
pub(super) struct IntegrityLinks(String);

impl IntegrityLinks {
    pub(super) fn from_html(html: &str) -> Self {
        Self(LINK.iter().flat_map(|link| link.find_iter(html)).map(|found| found.as_str()).collect())
    }

    /// Returns whether one of them has the file name of this URL.
    pub(super) fn mention(&self, url: &str) -> bool {
        let path = url.split('?').next().unwrap_or(url);
        path.rsplit('/').find(|segment| !segment.is_empty()).is_some_and(|name| self.0.contains(name))
    }
}

/// Returns JavaScript that tells whether the page has such a link to `url` by now.
pub(super) fn expression(url: &str) -> String {
    format!("[...document.querySelectorAll('link[integrity]')].some(link => link.href.split('#')[0] == {})", json!(url))
}
