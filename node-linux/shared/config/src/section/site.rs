//! A table `[[scraper.sites]]`. The library `symphony` exports these types, so they may only grow.

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};
use symphony_model::reach::Reach;
use url::Url;

use crate::Secret;

/// A site to scrape. A selector is a JSONPath if it starts with `$`, and a CSS selector otherwise.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Site {
    /// Name of the site in items, files and logs.
    pub name: String,
    /// Start pages.
    pub start: Vec<String>,
    /// Words by which the Sites page groups and filters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// Whether each start page is that of a product. If one shows none, the shop is not searched for others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub products_only: bool,
    /// CSS selector of the amount that is the price, where the automatic choice is wrong. Needs `products_only`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price_hint: Option<String>,
    /// Links to follow: a regular expression on the absolute URL.
    pub follow: Option<String>,
    /// Selector of the link to the next page.
    pub next: Option<String>,
    /// Selector of an item on a page; by default the whole page.
    pub item: Option<String>,
    /// Regular expression for the URLs of pages with items; by default all pages.
    pub items_on: Option<String>,
    /// CSS selector of the script element whose JSON is read by JSONPath.
    pub script: Option<String>,
    /// Field that identifies an item; by default the URL of the page.
    pub key: Option<String>,
    /// Field with the title of an item; by default the title of the page, or the name of the product.
    pub title: Option<String>,
    /// Fields by name. Without them, products are read automatically.
    pub fields: Option<BTreeMap<String, Field>>,
    /// Whether the automatic fields are added to `fields`.
    pub auto: Option<bool>,
    /// Which variants of a product are items: `all`, or only those that the address has `named`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variants: Option<String>,
    /// Currency (ISO 4217) of prices whose text does not name one.
    pub currency: Option<String>,
    /// Decimal separator: `.` or `,`.
    pub decimal: Option<String>,
    /// Most pages in one run.
    #[serde(default = "Site::default_pages_max")]
    pub pages_max: usize,
    /// Most items in one run, with a mean size of up to 1 KiB.
    #[serde(default = "Site::default_items_max")]
    pub items_max: usize,
    /// Most concurrent requests.
    #[serde(default = "Site::default_concurrency")]
    pub concurrency: usize,
    /// Minimum time between requests; by default one second for a public host without `fields`, and else none. A longer
    /// Crawl-delay of robots.txt takes precedence.
    #[serde(default, with = "crate::duration::option")]
    pub delay: Option<Duration>,
    /// Time from the end of a run of this site to the start of its next; by default `scraper.every`.
    #[serde(default, with = "crate::duration::option")]
    pub every: Option<Duration>,
    /// Retries after a temporary error.
    #[serde(default = "Site::default_retries")]
    pub retries: u32,
    /// Headers of requests to the hosts in `start`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Secret>,
    /// The header `User-Agent`; by default `symphony/VERSION`.
    pub user_agent: Option<String>,
    /// URL of the HTTP proxy for all requests; by default that of `HTTP_PROXY`, `HTTPS_PROXY` or `ALL_PROXY`.
    pub proxy: Option<Secret>,
    /// Allow private network addresses for all pages. Otherwise only the hosts in `start` may have a private address,
    /// if they are IP addresses or names of a local network.
    #[serde(default)]
    pub private_network: bool,
    /// Whether pages are rendered in the browser of `scraper.browser` before they are read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub browser: bool,
    /// Whether a run with changes uploads a report; by default only if the site comes from a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reports: Option<bool>,
    /// Whether this process serves the site itself, so that the proxy of the environment does not apply.
    #[serde(skip)]
    pub is_in_process: bool,
    /// The permanent id that the leader knows the site by; by default its name.
    #[serde(skip)]
    pub id: Option<String>,
    /// Whether private addresses are refused, even in `start`.
    #[serde(skip)]
    pub is_public_only: bool,
    /// The exceptions to that: `api.private_hosts`.
    #[serde(skip)]
    pub private_hosts: Vec<String>,
}

impl Site {
    /// Limits a site from the API to the addresses that it may reach.
    #[must_use]
    pub fn limited_to(self, reach: &Reach) -> Self {
        Self { is_public_only: !reach.private_network, private_hosts: reach.private_hosts.clone(), ..self }
    }

    /// Returns a site that is read automatically, with the default limits.
    #[must_use]
    pub fn new(name: String, start: Vec<String>) -> Self {
        Self {
            name,
            start,
            tags: Vec::new(),
            products_only: false,
            price_hint: None,
            follow: None,
            next: None,
            item: None,
            items_on: None,
            script: None,
            key: None,
            title: None,
            fields: None,
            auto: None,
            variants: None,
            currency: None,
            decimal: None,
            pages_max: Self::default_pages_max(),
            items_max: Self::default_items_max(),
            concurrency: Self::default_concurrency(),
            delay: None,
            every: None,
            retries: Self::default_retries(),
            headers: BTreeMap::new(),
            user_agent: None,
            proxy: None,
            private_network: false,
            browser: false,
            reports: None,
            is_in_process: false,
            id: None,
            is_public_only: false,
            private_hosts: Vec::new(),
        }
    }

    /// Returns a name for the site of an address: its host without `www.`.
    pub fn name_for(url: &Url) -> String {
        let host = url.host_str().unwrap_or_default();
        let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-');
        let name = host.strip_prefix("www.").unwrap_or(host).replace(|c| !plain(c), "-");
        name.trim_matches(['.', '-']).chars().take(64).collect()
    }

    /// Returns whether items get the automatic fields.
    pub fn is_automatic(&self) -> bool {
        self.auto.unwrap_or(self.fields.is_none())
    }

    pub(crate) fn default_pages_max() -> usize {
        10_000
    }
    pub(crate) fn default_items_max() -> usize {
        50_000
    }
    pub(crate) fn default_concurrency() -> usize {
        4
    }
    pub(crate) fn default_retries() -> u32 {
        3
    }
}

/// A field of an item.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Field {
    /// Selector in the item; by default the item itself.
    pub selector: Option<String>,
    /// Attribute to read; by default the text.
    pub attribute: Option<String>,
    /// Regular expression that cuts the value out of the text: its first group, or else the whole match.
    pub regex: Option<String>,
    /// Type of the value.
    #[serde(rename = "type")]
    pub kind: FieldKind,
    /// Whether the value is the list of all matches, instead of the first.
    pub list: bool,
    /// Whether an item without this field is ignored.
    pub required: bool,
    /// Whether the field may vanish from all items, like a badge. Otherwise that counts as a broken selector.
    pub optional: bool,
}

/// Type of a field's value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FieldKind {
    /// Text with folded white space.
    #[default]
    Text,
    /// A decimal number.
    Number,
    /// An amount with a currency.
    Money,
    /// An absolute URL.
    Url,
}
