//! The first form of a table `[[scraper.sites]]`. [`SiteSettings`] and [`FieldSettings`] may grow, and these cannot.

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};
use symphony_config::{Field as FieldSettings, FieldKind, Site as SiteSettings};

/// A site that is read by CSS selectors. [`SiteSettings`] has all settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Site {
    /// Name of the site in items, files and logs.
    pub name: String,
    /// Start pages.
    pub start: Vec<String>,
    /// Links to follow: a regular expression on the absolute URL.
    pub follow: Option<String>,
    /// CSS selector of the link to the next page.
    pub next: Option<String>,
    /// CSS selector of an item on a page; by default the whole page.
    pub item: Option<String>,
    /// Regular expression for the URLs of pages with items; by default all pages.
    pub items_on: Option<String>,
    /// Field that identifies an item; by default the URL of the page.
    pub key: Option<String>,
    /// Field with the title of an item; by default the title of the page.
    pub title: Option<String>,
    /// Fields by name.
    pub fields: BTreeMap<String, Field>,
    /// Most pages in one run.
    #[serde(default = "default_pages_max")]
    pub pages_max: usize,
    /// Most items in one run.
    #[serde(default = "default_items_max")]
    pub items_max: usize,
    /// Most concurrent requests.
    #[serde(default = "default_concurrency")]
    pub concurrency: usize,
    /// Minimum time between requests. A longer Crawl-delay of robots.txt takes precedence.
    #[serde(default, with = "symphony_config::duration")]
    pub delay: Duration,
    /// Retries after a temporary error.
    #[serde(default = "default_retries")]
    pub retries: u32,
    /// Allow private network addresses for all pages. Otherwise only the hosts in `start` may have a private address,
    /// if they are IP addresses or names of a local network.
    #[serde(default)]
    pub private_network: bool,
}

/// A field of a [`Site`]. [`FieldSettings`] has all settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Field {
    /// CSS selector in the item; by default the item itself.
    pub selector: Option<String>,
    /// Attribute to read; by default the text.
    pub attribute: Option<String>,
    /// Type of the value.
    #[serde(default, rename = "type")]
    pub kind: FieldKind,
    /// Whether an item without this field is ignored.
    #[serde(default)]
    pub required: bool,
}

impl Site {
    /// Returns the settings that this type has.
    pub(crate) fn part_of(site: SiteSettings) -> Self {
        let field = |(name, FieldSettings { selector, attribute, kind, required, .. })| {
            (name, Field { selector, attribute, kind, required })
        };
        Self {
            name: site.name,
            start: site.start,
            follow: site.follow,
            next: site.next,
            item: site.item,
            items_on: site.items_on,
            key: site.key,
            title: site.title,
            fields: site.fields.into_iter().flatten().map(field).collect(),
            pages_max: site.pages_max,
            items_max: site.items_max,
            concurrency: site.concurrency,
            delay: site.delay.unwrap_or_default(),
            retries: site.retries,
            private_network: site.private_network,
        }
    }

    /// Returns the sites that have no setting which this type lacks.
    pub(super) fn fitting(sites: Vec<SiteSettings>) -> Vec<Self> {
        let whole = |mut settings: SiteSettings| {
            settings.delay.get_or_insert_default();
            Some(Self::part_of(settings.clone())).filter(|site| SiteSettings::from(site.clone()) == settings)
        };
        sites.into_iter().filter_map(whole).collect()
    }
}

impl From<Site> for SiteSettings {
    fn from(site: Site) -> Self {
        let mut all = Self::new(site.name, site.start);
        all.follow = site.follow;
        all.next = site.next;
        all.item = site.item;
        all.items_on = site.items_on;
        all.key = site.key;
        all.title = site.title;
        all.delay = Some(site.delay);
        all.fields = Some(site.fields.into_iter().map(|(name, field)| (name, field.into())).collect());
        all.pages_max = site.pages_max;
        all.items_max = site.items_max;
        all.concurrency = site.concurrency;
        all.retries = site.retries;
        all.private_network = site.private_network;
        all
    }
}

impl From<Field> for FieldSettings {
    fn from(Field { selector, attribute, kind, required }: Field) -> Self {
        let mut all = Self::default();
        all.selector = selector;
        all.attribute = attribute;
        all.kind = kind;
        all.required = required;
        all
    }
}

fn defaults() -> SiteSettings {
    SiteSettings::new(String::new(), Vec::new())
}

fn default_pages_max() -> usize {
    defaults().pages_max
}

fn default_items_max() -> usize {
    defaults().items_max
}

fn default_concurrency() -> usize {
    defaults().concurrency
}

fn default_retries() -> u32 {
    defaults().retries
}
