//! Finds amounts of money that have fallen by more than half. Such an amount is often a passing fault of the site, and
//! causes alerts. The amount of an item is [`Item::price`], and an item without one is never affected.
//!
//! So the visit fetches such a page a second time, and the second response counts. If only the second response shows the
//! fall of an item, that item is *withheld*: this run does not store it. For example, with €100 stored, €40 and €40 store
//! €40, while €40 and €100 change nothing.

use std::{
    collections::{HashMap, HashSet},
    path::PathBuf,
    sync::OnceLock,
};

use symphony_model::item::Item;

use crate::{
    extract::content::{FoundItem, PageContent},
    hash::Hash128,
    state::{identity::stable_key, ledger::Ledger, seen},
};

const UNCONFIRMED: &str =
    "a price has fallen by more than half between two requests, and is not stored until another run confirms it";

/// The stored prices of a site. All functions but [`SteepFalls::new`] block.
pub(crate) struct SteepFalls {
    folder: PathBuf,
    /// The ids under which items are published, by the ids that their keys give, where these differ.
    aliases: HashMap<Hash128, Hash128>,
    /// Read when the first page has changed.
    prices: OnceLock<Prices>,
}

#[derive(Default)]
struct Prices {
    by_id: HashMap<Hash128, Price>,
    /// The ids by `stable_key`, which stays the same when an item moves to another URL.
    by_key: HashMap<u64, Hash128>,
}

struct Price {
    amount: f64,
    currency: [u8; 3],
}

impl SteepFalls {
    pub(crate) fn new(folder: PathBuf, ledger: &Ledger) -> Self {
        let aliases =
            ledger.published.iter().filter_map(|(id, it)| Some((**it.sighting.as_ref()?.alias.as_ref()?, *id)));
        Self { folder, aliases: aliases.collect(), prices: OnceLock::new() }
    }

    /// Returns whether a price on the page has fallen by more than half.
    pub(crate) fn any(&self, content: &PageContent) -> bool {
        content.items.iter().any(|found| self.dropped_id(found).is_some())
    }

    /// Takes the items out of a `second` response whose fall the `first` does not show. Returns whether there were any.
    pub(crate) fn withhold(&self, first: &PageContent, second: &mut PageContent) -> bool {
        let confirmed: HashSet<_> = first.items.iter().filter_map(|found| self.dropped_id(found)).collect();
        let unconfirmed = |found: &FoundItem| self.dropped_id(found).filter(|id| !confirmed.contains(id));
        let ids: Vec<_> = second.items.iter().filter_map(unconfirmed).collect();
        if ids.is_empty() {
            return false;
        }
        second.items.retain(|found| unconfirmed(found).is_none());
        second.withheld = ids;
        second.doubts.insert(UNCONFIRMED.to_owned());
        true
    }

    /// Returns the id under which an item is stored, if its price is less than half of the stored one.
    fn dropped_id(&self, found: &FoundItem) -> Option<Hash128> {
        let now = Price::from_item(&found.item)?;
        let Prices { by_id, by_key } = self.prices.get_or_init(|| self.read());
        let own = found.refined.iter().chain([&found.id]).flat_map(|id| [id].into_iter().chain(self.aliases.get(id)));
        let stored = |id| by_id.get_key_value(id);
        let known = own.chain(&found.aliases).chain(&found.canonical).find_map(stored);
        let (id, stored) = known.or_else(|| stored(by_key.get(&stable_key(&found.item).hash)?))?;
        (now.currency == stored.currency && now.amount * 2.0 < stored.amount).then_some(*id)
    }

    fn read(&self) -> Prices {
        let mut prices = Prices::default();
        let scanned = seen::each_earlier(&self.folder, |item| {
            if let Some((id, price)) = item.id.parse().ok().zip(Price::from_item(&item)) {
                prices.by_id.insert(id, price);
                prices.by_key.insert(stable_key(&item).hash, id);
            }
        });
        if let Err(error) = scanned {
            tracing::warn!(folder = %self.folder.display(), %error, "falls of prices are not checked in this run");
        }
        prices
    }
}

impl Price {
    fn from_item(item: &Item) -> Option<Self> {
        let (_, money) = item.price()?;
        Some(Self { amount: money.amount.parse().ok()?, currency: money.currency.as_bytes().try_into().ok()? })
    }
}
