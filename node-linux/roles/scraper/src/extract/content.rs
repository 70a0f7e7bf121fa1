//! The result of extracting a page: its items, links and warnings. The page cache stores these types as JSON.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use symphony_model::{item::Item, preview::ShownAmount};
use url::Url;

use crate::hash::{Hash128, PageId};

/// Content of a page.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct PageContent {
    pub(crate) items: Vec<FoundItem>,
    /// Links to follow, without duplicates, in the order of the page.
    pub(crate) links: Vec<Url>,
    /// The pages of the variants of its item, if it has a place for such links.
    pub(crate) variants: Option<Vec<Url>>,
    /// Links to the next page.
    pub(crate) next: Vec<Url>,
    /// Whether a button such as "Load more" continues the page, and no link does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_load_more: bool,
    /// Whether `links` has all links that may lead to items.
    pub(crate) explored: bool,
    /// Target of a `meta` element that redirects. The page has no other content then.
    pub(crate) refresh: Option<Url>,
    /// Ids of the items that lack a required field.
    pub(crate) incomplete: Vec<Hash128>,
    /// Ids of the known items that are left out, and stay as they are stored.
    #[serde(skip)]
    pub(crate) withheld: Vec<Hash128>,
    /// Number of items without their key, or of all on a page that has several while the site has no `key`.
    pub(crate) keyless: u32,
    /// Whether items or links were left out because of a limit.
    pub(crate) cut: bool,
    /// Whether a link is not followed because of its length.
    #[serde(default)]
    pub(crate) has_long_link: bool,
    /// The settings that have found something on this page.
    pub(crate) matched: BTreeSet<String>,
    /// Sentences about values that may be wrong or are missing.
    pub(crate) doubts: BTreeSet<String>,
    /// Why the page has no item, if it shows a reason.
    pub(crate) obstacle: Option<Obstacle>,
    /// The amounts of money that the page shows, if a preview wants them.
    #[serde(skip)]
    pub(crate) amounts: Vec<ShownAmount>,
}

impl PageContent {
    /// Returns whether the page has items of its own.
    pub(crate) fn has_items(&self) -> bool {
        self.items.iter().any(|found| found.placement != Placement::Mentioned)
    }

    /// Sets the time of the items, in milliseconds since the Unix epoch.
    pub(crate) fn set_time(&mut self, at_ms: i64) {
        for found in &mut self.items {
            found.item.scraped_at_ms = at_ms;
        }
    }
}

/// An item on a page.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct FoundItem {
    pub(crate) id: Hash128,
    pub(crate) item: Item,
    #[serde(rename = "standing")]
    pub(crate) placement: Placement,
    /// Other ids under which the item may have been published.
    pub(crate) aliases: Vec<Hash128>,
    /// Its id by the canonical link of the page, if that names another page.
    pub(crate) canonical: Option<Hash128>,
    /// Its id while other variants share its identifier.
    pub(crate) refined: Option<Hash128>,
    /// Whether it is one of several variants.
    pub(crate) is_variant: bool,
    /// Whether the URL selects this variant.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_named: bool,
    /// Its page in other languages.
    pub(crate) translations: Vec<PageId>,
    /// Whether one of the `translations` is preferred to this page.
    pub(crate) is_translation: bool,
}

impl FoundItem {
    /// Gives the item another id.
    pub(crate) fn rename(&mut self, id: Hash128) {
        self.id = id;
        self.item.id = id.to_string();
    }

    /// Returns the approximate size of the item in memory, in bytes.
    pub(crate) fn size(&self) -> usize {
        let Item { id, site, url, title, fields, .. } = &self.item;
        let fields = fields.iter().map(|(name, value)| 100 + name.len() + size_of_value(value));
        size_of::<Item>() + id.len() + site.len() + url.len() + title.len() + fields.sum::<usize>()
    }

    /// Returns the size that counts towards `items_max`. It leaves out the overhead of each field in memory.
    pub(crate) fn stored_size(&self) -> usize {
        self.size() - 100 * self.item.fields.len()
    }
}

/// How an item belongs to its page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Placement {
    /// The URL of the page identifies it.
    Page,
    /// A key identifies it, and the page has no other item.
    Keyed,
    /// A key identifies it, and the page is a list.
    Listed,
    /// It has a page of its own, and the structured data of this page describe it.
    Mentioned,
}

/// A reason why a page shows no item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Obstacle {
    /// The page asks whether the visitor is a person.
    Block,
    /// The page is empty until its scripts run.
    Script,
}

impl Obstacle {
    pub(crate) fn explain(self) -> &'static str {
        match self {
            Self::Block => "the site blocks robots with a challenge: ask its owner for access, or for a price list",
            Self::Script => {
                "the page needs JavaScript: set `browser = true` for the site, and try it with `preview --browser`; or \
                 read its JSON by JSONPath"
            }
        }
    }
}

fn size_of_value(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len(),
        Value::Array(values) => values.iter().map(|value| size_of::<Value>() + size_of_value(value)).sum(),
        _ => 100,
    }
}
