//! The configuration of earlier releases: keys and values that they accepted, and the types of sites and fields that
//! cannot be extended, because all their fields are public.

pub(crate) mod log_filter;

use std::{collections::BTreeMap, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    FieldKind, FieldSettings, Node, SiteSettings,
    origin::Origin,
    path::Path,
    tree::{self, Table, Value},
};

/// Keys of `[manager]` in release 0.0.
const BATCH_KEYS: [&str; 4] = ["batch_max", "batch_max_file", "batch_age_max", "batch_age_max_file"];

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
    #[serde(default = "SiteSettings::default_pages_max")]
    pub pages_max: usize,
    /// Most items in one run.
    #[serde(default = "SiteSettings::default_items_max")]
    pub items_max: usize,
    /// Most concurrent requests.
    #[serde(default = "SiteSettings::default_concurrency")]
    pub concurrency: usize,
    /// Minimum time between requests. A longer Crawl-delay of robots.txt takes precedence.
    #[serde(default, with = "crate::duration")]
    pub delay: Duration,
    /// Retries after a temporary error.
    #[serde(default = "SiteSettings::default_retries")]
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
    /// Returns the same site, unless it has a setting that this type lacks.
    pub(crate) fn of(settings: &SiteSettings) -> Option<Self> {
        let field = |field: &FieldSettings| Field {
            selector: field.selector.clone(),
            attribute: field.attribute.clone(),
            kind: field.kind,
            required: field.required,
        };
        let all = settings.clone();
        let site = Self {
            fields: all.fields?.iter().map(|(name, settings)| (name.clone(), field(settings))).collect(),
            name: all.name,
            start: all.start,
            follow: all.follow,
            next: all.next,
            item: all.item,
            items_on: all.items_on,
            key: all.key,
            title: all.title,
            pages_max: all.pages_max,
            items_max: all.items_max,
            concurrency: all.concurrency,
            delay: all.delay.unwrap_or_default(),
            retries: all.retries,
            private_network: all.private_network,
        };
        let with_delay = SiteSettings { delay: Some(site.delay), ..settings.clone() };
        (SiteSettings::from(site.clone()) == with_delay).then_some(site)
    }
}

impl From<Site> for SiteSettings {
    fn from(site: Site) -> Self {
        Self {
            follow: site.follow,
            next: site.next,
            item: site.item,
            items_on: site.items_on,
            key: site.key,
            title: site.title,
            fields: Some(site.fields.into_iter().map(|(name, field)| (name, field.into())).collect()),
            pages_max: site.pages_max,
            items_max: site.items_max,
            concurrency: site.concurrency,
            delay: Some(site.delay),
            retries: site.retries,
            private_network: site.private_network,
            ..Self::new(site.name, site.start)
        }
    }
}

impl From<Field> for FieldSettings {
    fn from(Field { selector, attribute, kind, required }: Field) -> Self {
        Self { selector, attribute, kind, required, ..Self::default() }
    }
}

/// Removes the keys that have no effect from one source. Returns a warning for each that has a value.
pub(crate) fn remove_ignored_keys(layer: &mut Table) -> Vec<String> {
    let Some(Value::Table(keys)) = layer.get_mut("manager").map(|section| &mut section.node.value) else {
        return Vec::new();
    };
    let warning = |key: &str| {
        let entry = keys.remove(key).filter(|entry| !matches!(entry.node.value, Value::Unset))?;
        Some(format!(
            "manager.{key} ({}) has no effect and can be deleted: the manager uploads items as soon as they arrive, at \
             most half of manager.prefetch together",
            entry.node.origin.brief()
        ))
    };
    BATCH_KEYS.into_iter().filter_map(warning).collect()
}

/// Raises a configured longest election timeout that is less than a heartbeat above the shortest, which release 0.0
/// accepts. Returns a warning if it has. Leases do not depend on that timeout.
pub(crate) fn widen_election_timeouts(node: &mut Node, tree: &Table) -> Option<String> {
    let origin = tree::origin(tree, &Path::new("node", "election_timeout_max"));
    let needed = node.election_timeout_min.checked_add(node.heartbeat)?;
    if matches!(origin, Origin::Default) || !(node.election_timeout_min..needed).contains(&node.election_timeout_max) {
        return None;
    }
    node.election_timeout_max = needed;
    Some(format!(
        "node.election_timeout_max ({}) is raised to {}, a heartbeat above the shortest timeout, or nodes could \
         campaign at the same time and split the votes; twice the shortest is a good choice",
        origin.brief(),
        humantime::format_duration(needed)
    ))
}
