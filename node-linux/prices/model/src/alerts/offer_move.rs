//! Turns an offer before and after into events. Rules, watches and tracked products all ask here.

use std::cmp::Ordering;

use symphony_model::{
    alert::{Event, Limit, Rule},
    change::{Change, ChangeKind},
    item::Money,
    stock::Stock,
};

use super::{new_low, price_rule};

/// An offer before and after a change. The offer is an item, or the variant that counts for a tracked product.
#[derive(Debug)]
pub struct OfferMove {
    /// Whether the offer is new, changed, gone or back.
    pub kind: ChangeKind,
    /// Whether the offer is back only because a user tracks it again.
    pub is_resumed: bool,
    /// The price after the change, and those before it.
    pub prices: PriceMove,
    /// The last known stock before the change.
    pub old_stock: Option<Stock>,
    /// The stock after the change.
    pub stock: Option<Stock>,
}

/// A price, and the prices before it. Their numbers are read once for all rules.
#[derive(Debug, Default)]
pub struct PriceMove {
    /// The price after the change.
    price: Option<Limit>,
    /// The earlier amounts in the currency of `price`, the latest first.
    earlier: Vec<i64>,
    /// How many of the first amounts in `earlier` have held since the present target was set. An older amount does not
    /// count as having reached that target, even if it is below it.
    seen_by_target: usize,
    /// The size of the fall from the last price, in hundredths of a percent and rounded down; none if it has not fallen.
    fall: Option<i64>,
    /// The same for a rise.
    rise: Option<i64>,
    falls: Falls,
}

/// Which falls are events.
#[derive(Debug, Default)]
enum Falls {
    /// Each step down counts alone.
    #[default]
    Single,
    /// The falls of a tracked product, as a person gets them. See [`PriceMove::judged_by`].
    Judged {
        /// Whether the new price is a deal.
        is_deal: bool,
        /// The price of the present deal that a person was last told. A further fall is measured from it. None if no
        /// deal goes on.
        told: Option<i64>,
        /// Whether the new price ends the deal of `told`.
        ends_deal: bool,
    },
}

impl OfferMove {
    /// Returns the move of one item.
    pub(crate) fn from_change(Change { kind, values, .. }: &Change) -> Self {
        Self {
            kind: *kind,
            is_resumed: values.retired,
            prices: PriceMove::new(values.old_price.as_ref(), values.price.as_ref()),
            old_stock: values.old_stock,
            stock: values.implied_stock(),
        }
    }

    /// Returns whether an event has happened that the rule asks for.
    pub fn raises(&self, event: Event, rule: &Rule) -> bool {
        let prices = &self.prices;
        let is_wanted = rule.events.contains(&event);
        match event {
            Event::PriceBelow => price_rule::crossing_limit(rule).is_some_and(|limit| prices.crosses(&limit)),
            Event::Target => price_rule::target_limit(rule).is_some_and(|target| prices.meets(&target)),
            Event::PriceFell => rule.money.fell.is_some_and(|least| prices.has_fallen_by(least)),
            Event::PriceRose => prices.rise.zip(rule.money.rose).is_some_and(|(rise, least)| rise >= least),
            Event::AnyFall => is_wanted && prices.is_new_fall(),
            Event::BackInStock => is_wanted && self.is_back_in_stock(rule),
            Event::OutOfStock => is_wanted && self.has_sold_out(),
            // These events need more than an offer's price and stock. The pipeline decides them, and `PriceObserver` the last.
            Event::New | Event::Gone | Event::Changed | Event::Above | Event::Below | Event::Cheaper => false,
        }
    }

    /// Returns whether the offer can be bought again.
    ///
    /// A stock that becomes unknown is no return. But if a page has only dropped its "Sold out", `stock` is `InStock`
    /// here: see [`implied_stock`](symphony_model::change::ChangedValues::implied_stock).
    fn is_back_in_stock(&self, rule: &Rule) -> bool {
        match (self.old_stock, self.stock) {
            // A person who waits for the stock wants to order. A webhook gets no event here.
            (Some(Stock::OutOfStock), Some(Stock::Preorder)) => rule.is_for_people(),
            (Some(Stock::OutOfStock | Stock::Preorder), Some(Stock::InStock)) => true,
            // An item that returns to its site can be bought, unless it says otherwise.
            (_, Some(Stock::InStock) | None) => self.kind == ChangeKind::Back && !self.is_resumed,
            (_, Some(Stock::OutOfStock | Stock::Preorder)) => false,
        }
    }

    fn has_sold_out(&self) -> bool {
        self.kind != ChangeKind::New && self.stock == Some(Stock::OutOfStock) && self.old_stock != self.stock
    }
}

impl PriceMove {
    /// Compares a price with the one before. A price in another currency counts as none.
    pub fn new(old: Option<&Money>, new: Option<&Money>) -> Self {
        let Some(new) = new else { return Self::default() };
        let old = old.filter(|old| old.currency == new.currency);

        let direction = old.and_then(|old| new.compare(old));
        let change = old.and_then(|old| new.whole_change_from(old));
        Self {
            price: Limit::from_price(new),
            earlier: Vec::from_iter(old.and_then(Money::micros)),
            seen_by_target: usize::MAX,
            fall: change.filter(|_| direction == Some(Ordering::Less)).map(i64::saturating_neg),
            rise: change.filter(|_| direction == Some(Ordering::Greater)),
            falls: Falls::Single,
        }
    }

    /// Replaces the one earlier amount by a tracked product's whole history, the latest first.
    pub fn with_history(self, earlier: Vec<i64>, seen_by_target: usize) -> Self {
        Self { earlier, seen_by_target, ..self }
    }

    /// Judges the falls of a tracked product for a person: `any_fall` must make a deal, and small falls add up to `price_fell`.
    ///
    /// `told` is the [`PriceMove::told_deal`] of the move before, and `usual` the product's usual price.
    pub fn judged_by(self, told: Option<&Money>, usual: Option<&Money>, is_deal: impl Fn(&Money) -> bool) -> Self {
        let Some(price) = &self.price else { return self };
        let is_deal = |micros: i64| is_deal(&Money::of_micros(micros, price.currency.clone()));
        let amount = |money: Option<&Money>| money.filter(|money| money.currency == price.currency)?.micros();
        let ends_deal = |micros: i64, told: i64| !is_deal(micros) && new_low::leaves_deal(micros, told, amount(usual));

        // A price that was corrected or ignored since has left the history.
        let told = amount(told).filter(|told| self.earlier.contains(told));
        let told = match self.earlier.first().copied() {
            // If a deal has had no alert, as when the rule is new, its last price stands in.
            Some(last) if is_deal(last) => told.or(Some(last)),
            // The usual price follows a sliding price, which is then a deal on and off.
            Some(last) => told.filter(|told| !ends_deal(last, *told)),
            None => None,
        };

        let ends_deal = told.is_some_and(|told| ends_deal(price.micros, told));
        let falls = Falls::Judged { is_deal: is_deal(price.micros), told, ends_deal };
        Self { falls, ..self }
    }

    /// Returns the last price of the present deal that a person was told, after this move; none if the deal has ended.
    /// `is_told` says whether the move has raised an alert.
    pub fn told_deal(&self, is_told: bool) -> Option<Money> {
        let price = self.price.as_ref()?;
        let Falls::Judged { is_deal, told, ends_deal } = self.falls else { return None };
        let is_further_fall = told.is_some_and(|told| price.micros < told);
        if is_told && (is_deal || is_further_fall) {
            return Some(price.price());
        }

        let told = told.filter(|_| !ends_deal)?;
        Some(Money::of_micros(told, price.currency.clone()))
    }

    /// Returns whether the move leads to a price that counts and was judged.
    pub fn is_judged(&self) -> bool {
        matches!(self.falls, Falls::Judged { .. })
    }

    /// Returns whether the price is below the limit, and the last price was not.
    fn crosses(&self, limit: &Limit) -> bool {
        let was_below = self.earlier.first().is_some_and(|old| *old < limit.micros);
        !was_below && self.amount_for(limit).is_some_and(|amount| amount < limit.micros)
    }

    /// Returns whether the price has come below the target, or is the lowest since it has.
    fn meets(&self, target: &Limit) -> bool {
        let seen = self.earlier.get(..self.seen_by_target).unwrap_or(&self.earlier);
        self.amount_for(target).is_some_and(|amount| new_low::meets_target(amount, target.micros, seen))
    }

    /// Returns whether the price has fallen by at least `least` hundredths of a percent.
    fn has_fallen_by(&self, least: i64) -> bool {
        let Some((price, fall)) = self.price.as_ref().zip(self.fall) else { return false };
        match self.falls {
            Falls::Single => fall >= least,
            Falls::Judged { .. } => new_low::completes_fall(price.micros, least, &self.earlier),
        }
    }

    /// Returns whether the price has fallen in a way that raises `any_fall`.
    fn is_new_fall(&self) -> bool {
        let Some(price) = self.price.as_ref().filter(|_| self.fall.is_some()) else { return false };
        match self.falls {
            Falls::Single => new_low::is_new_fall(price.micros, &self.earlier),
            // A fall that makes no deal is not reported, and one that begins a deal is.
            Falls::Judged { told: None, is_deal, .. } => is_deal,
            // A further fall counts even if the usual price has followed it.
            Falls::Judged { told: Some(told), .. } => new_low::renews_deal(price.micros, told, &self.earlier),
        }
    }

    /// Returns the amount of the price, if the price has the currency of the limit.
    fn amount_for(&self, limit: &Limit) -> Option<i64> {
        self.price.as_ref().filter(|price| price.currency == limit.currency).map(|price| price.micros)
    }
}
