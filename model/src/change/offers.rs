//! The offers of several sites for one product, and how a change moves an item among them.

use std::{cmp::Ordering, collections::HashMap};

use super::{Change, ChangeKind, Offer};
use crate::{gtin, item::Item};

/// Most offers of one product that are compared and shown.
pub const OFFERS_MAX: u32 = 50;

/// The present offers for some GTINs. An item with another GTIN is not compared.
#[derive(Default)]
pub struct Offers(pub HashMap<String, Vec<Offer>>);

impl Offers {
    /// Notes in a change which offers of other sites it passes, and takes its price. `item` is the state after it.
    pub(super) fn compare(&mut self, item: &Item, change: &mut Change) {
        let Some(offers) = gtin::of(item).and_then(|gtin| self.0.get_mut(&gtin)) else { return };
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
