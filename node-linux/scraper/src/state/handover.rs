//! What the database keeps for the next scraper of a site, because the stored items do not show it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use symphony_model::item::Item;

use super::{
    ledger::{Ledger, Trail},
    reader_upgrade::ReaderRecord,
    routes::Ways,
};
use crate::{
    hash::{Hash128, Place},
    plan::SitePlan,
};

const FORMAT: u64 = 1;

/// The notes about a site. Changed values and items that move within a list do not change them.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Notes {
    format: u64,
    /// The items whose hint is not the usual one. Of those that are gone, only the ones with an alias.
    pub(crate) items: BTreeMap<Hash128, Hint>,
    pub(crate) ways: Ways,
    #[serde(default)]
    pub(crate) reader: ReaderRecord,
}

/// The part of a [`Trail`] that its item does not show.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Hint {
    /// The page that has shown the item, if that is not the item's own address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    place: Option<Place>,
    listed: bool,
    /// The leader reads this, too: see [`symphony_model::change::reading::stored_ids`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<Hash128>,
}

impl Notes {
    pub(crate) fn new(plan: &SitePlan, ledger: &Ledger, ways: Ways, reader: ReaderRecord) -> Self {
        let hints = ledger.published.iter().filter_map(|(id, published)| {
            let hint = Hint::of(published.trail.as_ref()?);
            (hint != Hint::usual(plan) && (!published.gone || hint.alias.is_some())).then_some((*id, hint))
        });
        Self { format: FORMAT, items: hints.collect(), ways, reader }
    }

    /// Reads notes. Those of another format count as none, which only makes a run more careful.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok().filter(|notes: &Self| notes.format == FORMAT)
    }

    /// Returns a hash without the parents of pages, which vary with the order of a site's answers.
    pub(crate) fn hash(&self) -> String {
        let pages: Vec<_> = self.ways.pages.keys().collect();
        Hash128::of(&(&self.items, pages, self.ways.sitemap_is_stale, &self.reader)).to_string()
    }
}

impl Hint {
    pub(crate) fn of(trail: &Trail) -> Self {
        let place = trail.is_elsewhere.then_some(trail.place);
        Self { place, listed: trail.listed, alias: trail.alias.as_deref().copied() }
    }

    pub(crate) fn usual(plan: &SitePlan) -> Self {
        Self { place: None, listed: plan.item.is_some(), alias: None }
    }

    /// Returns the trail that a stored item had when it was published.
    pub(crate) fn trail(self, item: &Item) -> Trail {
        Trail::new(item, self.place.unwrap_or_else(|| Place::of_text(&item.url)), self.listed, self.alias)
    }
}
