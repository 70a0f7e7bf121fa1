//! What the stored state of an offer remembers of its earlier price and stock.

use serde::{Deserialize, Serialize};

use super::{Change, ChangedValues};
use crate::{
    item::{Item, Money, kind::PRICE},
    stock::Stock,
};

/// The notes about an offer's price and stock. Each field is a column of `items`.
#[derive(Default)]
pub struct MoneyNotes {
    /// The price before its latest change.
    pub old_price: Option<Money>,
    /// The time of that change.
    pub price_changed_at_ms: Option<i64>,
    /// The size of that change, in hundredths of a percent.
    pub price_change: Option<i64>,
    /// Values that the item no longer shows.
    pub last_known: Option<LastKnown>,
}

/// The price and the stock that an item has stopped showing. Many shops show no price for an item that is sold out.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub struct LastKnown {
    price: Option<Money>,
    stock: Option<Stock>,
}

impl MoneyNotes {
    /// Derives the notes from the item's `latest` change. They stay empty if that change has another price than the item.
    pub(super) fn from_latest_change(item: &Item, latest: Option<&Change>) -> Self {
        let mut notes = Self::default();
        let price = item.price().map(|(_, price)| price);
        if let Some(latest) = latest.filter(|latest| latest.values.price == price) {
            notes.note(&latest.values, latest.at_ms);
        }
        notes
    }

    /// Gives the comparison of `stored` with `next` the price and the stock that `stored` has stopped showing.
    ///
    /// So €10, then no price, then €9 is a fall from €10 to €9.
    pub(super) fn add_last_known(&self, values: &mut ChangedValues, stored: &Item, next: &Item) {
        let Some(last) = &self.last_known else { return };

        // An item's only amount counts as its price. While the price is missing, that may be the cost of shipping, which
        // must not take the price's place.
        if let Some((other_field, _)) = stored.price().filter(|(field, _)| *field != PRICE && last.price.is_some()) {
            values.old_price = None;
            values.price.take_if(|_| next.price().is_some_and(|(field, _)| field == other_field));
        }

        values.old_price = values.old_price.take().or_else(|| last.price.clone());
        values.old_stock = values.old_stock.or(last.stock);
    }

    /// Updates the notes with a change at the time `at_ms`.
    pub(super) fn note(&mut self, values: &ChangedValues, at_ms: i64) {
        if let Some((old, _)) = values.prices() {
            self.old_price = Some(old.clone());
            self.price_changed_at_ms = Some(at_ms);
            self.price_change = values.price_change();
        }

        let vanished = LastKnown {
            price: values.old_price.clone().filter(|_| values.price.is_none()),
            stock: values.old_stock.filter(|_| values.implied_stock().is_none()),
        };
        self.last_known = (vanished != LastKnown::default()).then_some(vanished);
    }

    /// Drops the notes about the latest change of the price, if a `correction` shows that the price before was misread.
    pub(crate) fn forget_misread(&mut self, correction: &Change) {
        if correction.corrects_price() {
            self.old_price = None;
            self.price_changed_at_ms = None;
            self.price_change = None;
        }
    }
}
