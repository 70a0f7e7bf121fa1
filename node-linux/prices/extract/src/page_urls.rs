//! The URLs of a page: whether a link leads back to it, and which identifiers they hold.

use url::Url;

use super::{entry::resolve_url, metadata::Metadata};

/// The URLs under which a page is known.
pub(super) struct PageUrls {
    /// The URL that was requested.
    pub(super) requested: Url,
    /// The canonical link and `og:url`.
    pub(super) declared: Vec<Url>,
    /// The URL against which links are resolved.
    pub(super) base: Url,
}

impl PageUrls {
    pub(super) fn new(url: &Url, metadata: &Metadata<'_>) -> Self {
        let base = metadata.base.and_then(|it| resolve_url(it, url)).unwrap_or_else(|| url.clone());
        let declared =
            [metadata.canonical, metadata.get("og:url")].into_iter().filter_map(|it| resolve_url(it?, &base));
        Self { requested: url.clone(), declared: declared.collect(), base }
    }

    /// Returns whether a URL is that of the page. Hosts are ignored, and so are parameters that only one side has.
    pub(super) fn include(&self, other: &Url) -> bool {
        let differs = |url: &Url| {
            let mut pairs = other.query_pairs().take(20).filter(|(key, _)| key != "variant");
            pairs.any(|(key, value)| url.query_pairs().take(20).any(|it| it.0 == key && it.1 != value))
        };
        self.all().any(|url| url.path().trim_end_matches('/') == other.path().trim_end_matches('/') && !differs(url))
    }

    /// Returns whether a link leads to another page.
    pub(super) fn leads_elsewhere(&self, link: &str) -> bool {
        let path = link.split(['?', '#']).next().unwrap_or_default();
        if link.starts_with('#')
            || [".jpg", ".jpeg", ".png", ".webp", ".gif", ".JPG"].iter().any(|it| path.ends_with(it))
        {
            return false;
        }
        // Most links differ in their last segment, which spares parsing them.
        let last = path
            .trim_end_matches('/')
            .rsplit_once('/')
            .filter(|(start, last)| !start.ends_with('/') && last.is_ascii());
        let differs = last.is_some_and(|(_, last)| self.all().all(|url| !url.path().contains(last)));
        differs || resolve_url(link, &self.base).is_some_and(|url| !self.include(&url))
    }

    /// Returns whether the page is the front page of its site.
    pub(super) fn is_front_page(&self) -> bool {
        self.all().all(|url| url.path() == "/" && url.query().is_none())
    }

    /// Returns the words of the URLs that may identify a product, the likeliest first.
    pub(super) fn identifiers(&self) -> Vec<String> {
        let mut found = Vec::new();
        for url in self.all() {
            let is_id = |key: &str| {
                matches!(key, "id" | "pid" | "sku" | "productid" | "product_id" | "products_id" | "itemid" | "item_id")
            };
            let parameters = url.query_pairs().filter(|(key, _)| is_id(&key.to_ascii_lowercase()));
            found.extend(parameters.take(5).map(|(_, value)| value.into_owned()));
            // An escaped byte has digits, but is a part of a name.
            let words = url.path().rsplit(|char: char| !char.is_ascii_alphanumeric() && char != '%');
            found.extend(words.filter(|word| word.len() >= 5).take(50).map(str::to_owned));
        }

        found.retain(|word| {
            let digits = word.bytes().filter(u8::is_ascii_digit).count();
            let is_code = word.len() >= 8 && digits >= 2 && !word.contains(char::is_lowercase);
            word.len() <= 32
                && (digits >= 4 || is_code)
                && word.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-')
        });
        found
    }

    /// Returns the last segment of each URL, without the ending of a file.
    pub(super) fn slugs(&self) -> impl Iterator<Item = &str> {
        let last = self.all().filter_map(|url| url.path().trim_end_matches('/').rsplit('/').next());
        last.map(|it| it.trim_end_matches(".html")).filter(|it| it.len() > 3)
    }

    fn all(&self) -> impl Iterator<Item = &Url> {
        self.declared.iter().chain([&self.requested])
    }
}
