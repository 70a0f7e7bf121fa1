//! Names new sites, and recognises the addresses that are or were tracked.

use std::collections::{HashMap, HashSet};

use symphony_config::Site;
use symphony_model::{definition::file_name, page_url, text::fold};
use symphony_prices_store::ProductLabel;
use symphony_web::definitions::Defined;
use url::Url;

use crate::tracked::Tracked as _;

/// Longest name that is made from a URL, in bytes. A number may follow.
const NAME_SIZE_MAX: usize = 56;

/// The names and the addresses that are in use.
pub(super) struct SiteNames {
    /// The names in use, in their form as file names.
    taken: HashSet<String>,
    /// Sites by their start pages.
    by_page: HashMap<Url, String>,
    /// The names of the tracked products, by [`page_url::key`].
    tracked: HashMap<String, String>,
    /// The names of the removed products, by the same key.
    removed: HashMap<String, String>,
    /// The names of removed products. None is suggested for another address, which would inherit the product's history.
    reserved: HashSet<String>,
}

impl SiteNames {
    pub(super) fn new(defined: &Defined, stored: HashMap<String, ProductLabel>) -> Self {
        let mut by_page = HashMap::new();
        for site in defined.sites() {
            by_page.extend(site.settings.urls().iter().filter_map(|url| Some((page(url)?, site.name.clone()))));
        }

        // The rule that a removed site has left behind does not keep that site from returning.
        let sites: HashSet<_> = defined.sites().map(|site| site.name.as_str()).collect();
        let is_left_behind =
            |name: &&str| defined.own_rule(name).is_some() && !sites.contains(name) && !defined.feeds.has(name);
        let removed = stored.into_values().filter(|product| !sites.contains(product.name.as_str()));
        let removed: HashMap<_, _> = removed.map(|product| (product.url_key, product.name)).collect();
        Self {
            taken: defined.names().filter(|name| !is_left_behind(name)).filter_map(file_name).collect(),
            by_page,
            tracked: defined.products().values().map(|site| (site.url_key.clone(), site.name.clone())).collect(),
            reserved: removed.values().cloned().collect(),
            removed,
        }
    }

    /// Returns the site that starts at exactly this page.
    pub(super) fn site_at(&self, url: &Url) -> Option<&String> {
        self.by_page.get(url)
    }

    /// Returns the tracked product that has any spelling of this address.
    pub(super) fn product_at(&self, url: &Url) -> Option<&String> {
        self.tracked.get(&page_url::key(url))
    }

    /// Returns the name that a product has had before its removal, or else a free one.
    pub(super) fn suggest(&self, url: &Url, is_product: bool) -> Option<String> {
        let former = self.removed.get(&page_url::key(url)).filter(|_| is_product).cloned();
        let usual = name_for(url, is_product);
        let numbered = (2..).map(|number| format!("{usual}-{number}"));
        let fresh = std::iter::once(usual.clone()).chain(numbered).filter(|name| !self.reserved.contains(name));
        former.into_iter().chain(fresh).find(|name| file_name(name).is_none_or(|name| !self.taken.contains(&name)))
    }

    /// Notes a new site. Returns false if its name is taken.
    pub(super) fn take(&mut self, name: &str, url: Url, is_product: bool) -> bool {
        if !self.taken.insert(file_name(name).unwrap_or_default()) {
            return false;
        }
        self.tracked.extend(is_product.then(|| (page_url::key(&url), name.to_owned())));
        self.by_page.insert(url, name.to_owned());
        true
    }
}

/// Returns a URL without its fragment, which the shop never sees.
pub(super) fn page(url: &str) -> Option<Url> {
    let mut url = Url::parse(url).ok()?;
    url.set_fragment(None);
    Some(url)
}

/// Returns the host, and for a product the longest part of its path, which usually has its name.
fn name_for(url: &Url, is_product: bool) -> String {
    let words = |segment: &str| {
        let text = url::form_urlencoded::parse(segment.as_bytes()).map(|(text, _)| fold(&text)).collect::<String>();
        let words = text.split(|char: char| !char.is_ascii_alphanumeric());
        words.filter(|word| !matches!(*word, "" | "html" | "htm" | "php")).collect::<Vec<_>>().join("-")
    };
    let mut segments: Vec<_> = url.path().split('/').filter(|_| is_product).map(words).collect();
    segments.retain(|segment| !matches!(segment.as_str(), "product" | "products" | "catalogue" | "collections"));
    let longest = segments.into_iter().max_by_key(|segment| segment.matches(char::is_alphabetic).count());
    let mut name = format!("{}-{}", Site::name_for(url), longest.unwrap_or_default());
    name.truncate(NAME_SIZE_MAX);
    name.trim_end_matches(['-', '.']).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_is_named_after_its_host_and_its_product() {
        for (url, is_product, name) in [
            ("https://www.shop.example/products/oak-table?variant=2", true, "shop.example-oak-table"),
            ("https://shop.example/Gr%C3%BCner-Tee/dp/B01N.html", true, "shop.example-gruner-tee"),
            ("https://shop.example/product/4711", true, "shop.example-4711"),
            ("https://shop.example/lamps/", false, "shop.example"),
        ] {
            assert_eq!(name_for(&url.parse().unwrap(), is_product), name);
        }
    }
}
