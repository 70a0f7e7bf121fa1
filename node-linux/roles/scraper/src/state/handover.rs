//! Notes that a run leaves in the database for the next scraper of its site: routes, aliases and the version of the
//! reader. The stored items do not show these.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use symphony_model::item::Item;

use super::{
    ledger::{Ledger, Sighting},
    reader_upgrade::ReaderRecord,
    routes::StoredRoutes,
};
use crate::{
    hash::{Hash128, PageId},
    plan::SitePlan,
};

const FORMAT: u64 = 1;

/// The notes about a site. Changed values and items that move within a list do not change them.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Notes {
    format: u64,
    /// The items whose hint is not the usual one. Of those that are gone, only the ones with an alias.
    pub(crate) items: BTreeMap<Hash128, Hint>,
    #[serde(rename = "ways")]
    pub(crate) stored_routes: StoredRoutes,
    #[serde(default)]
    pub(crate) reader: ReaderRecord,
}

/// The part of a [`Sighting`] that its item does not show.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Hint {
    /// The page that has shown the item, if that is not the item's own URL.
    #[serde(default, skip_serializing_if = "Option::is_none", rename = "place")]
    page_id: Option<PageId>,
    listed: bool,
    /// The leader reads this, too: see [`symphony_model::change::reading::stored_ids`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<Hash128>,
}

impl Notes {
    pub(crate) fn new(plan: &SitePlan, ledger: &Ledger, stored_routes: StoredRoutes, reader: ReaderRecord) -> Self {
        let hints = ledger.published.iter().filter_map(|(id, published)| {
            let hint = Hint::from_sighting(published.sighting.as_ref()?);
            (hint != Hint::usual(plan) && (!published.gone || hint.alias.is_some())).then_some((*id, hint))
        });
        Self { format: FORMAT, items: hints.collect(), stored_routes, reader }
    }

    /// Reads notes. Those of another format count as none, which only makes a run more careful.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok().filter(|notes: &Self| notes.format == FORMAT)
    }

    /// Returns a hash without the parents of pages, which vary with the order of a site's responses.
    pub(crate) fn hash(&self) -> String {
        let pages: Vec<_> = self.stored_routes.pages.keys().collect();
        Hash128::digest(&(&self.items, pages, self.stored_routes.distrust, &self.reader)).to_string()
    }
}

impl Hint {
    pub(crate) fn from_sighting(sighting: &Sighting) -> Self {
        let page_id = sighting.is_elsewhere.then_some(sighting.page_id);
        Self { page_id, listed: sighting.listed, alias: sighting.alias.as_deref().copied() }
    }

    pub(crate) fn usual(plan: &SitePlan) -> Self {
        Self { page_id: None, listed: plan.item.is_some(), alias: None }
    }

    /// Returns the sighting that a stored item had when it was published.
    pub(crate) fn sighting(self, item: &Item) -> Sighting {
        Sighting::new(item, self.page_id.unwrap_or_else(|| PageId::from_text(&item.url)), self.listed, self.alias)
    }
}
