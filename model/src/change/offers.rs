//! The offers of several sites for one product, and how a change moves an item among them.

use std::{cmp::Ordering, collections::HashMap};

use super::{
    Change, ChangeKind, Offer,
    product::{Marks, Matching, Numbers},
};
use crate::item::{Item, Money};

/// Most offers with one number that alerts compare, and that the page of an item shows.
pub const OFFERS_MAX: u32 = 50;

/// The present offers for the products of some items. Other items are not compared.
#[derive(Default)]
pub struct Offers {
    by_product: HashMap<u64, Vec<Offer>>,
    matching: Matching,
    /// The keys that users have given to those items, by their ids.
    joined: HashMap<String, String>,
}

/// A present item that may match another.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// Its id.
    pub item_id: String,
    /// Name of its site.
    pub site: String,
    /// Its price.
    pub price: Option<Money>,
    /// The numbers that identify its product.
    pub numbers: Numbers,
}

impl Candidate {
    /// Returns its marks.
    pub fn marks(&self) -> Marks {
        self.numbers.marks(&self.item_id)
    }
}

impl Offers {
    /// Takes the `stored` candidates, each once, and the items that are `coming`.
    pub fn new(stored: Vec<Candidate>, coming: &[Candidate], joined: HashMap<String, String>) -> Self {
        let matching: Matching = stored.iter().chain(coming).map(Candidate::marks).collect();
        let mut by_product: HashMap<_, _> =
            coming.iter().map(|it| (matching.product(it.marks()), Vec::new())).collect();
        for candidate in stored {
            let product = matching.product(candidate.marks());
            let Candidate { item_id, site, price, .. } = candidate;
            by_product.entry(product).or_default().extend(price.map(|price| Offer { site, item_id, price }));
        }
        Self { by_product, matching, joined }
    }

    /// Notes in a change which offers of other sites it passes, and takes its price. `item` is the state after it.
    pub(crate) fn compare(&mut self, item: &Item, change: &mut Change) {
        if self.by_product.is_empty() {
            return;
        }
        let marks = Numbers::from_item(item, self.joined.get(&item.id).cloned()).marks(&item.id);
        let Some(offers) = self.by_product.get_mut(&self.matching.product(marks)) else { return };
        let values = &mut change.values;
        let before = offers.iter().position(|offer| offer.item_id == item.id).map(|place| offers.remove(place).price);
        let Some(price) = values.price.clone().filter(|_| change.kind != ChangeKind::Gone) else { return };
        for other in offers.iter().filter(|other| other.site != item.site) {
            let order = price.compare(&other.price);
            match order.filter(|_| order != before.as_ref().and_then(|before| before.compare(&other.price))) {
                Some(Ordering::Less) => values.undercuts.push(other.clone()),
                Some(Ordering::Greater) => values.undercut_by.push(other.clone()),
                Some(Ordering::Equal) | None => {}
            }
        }
        offers.push(Offer { site: item.site.clone(), item_id: item.id.clone(), price });
    }
}
