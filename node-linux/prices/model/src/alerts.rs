//! The events about price and stock, and what the alerts with them need beyond those of other records.
//!
//! - `offer_move` turns the price and the stock before and after a change into events.
//! - `new_low` defines the events that need earlier prices.
//! - `price_rule` reads the limits of a rule.
//!
//! For a tracked product, `watchlist::alert` raises some of these events at the end of each check instead.

mod new_low;
mod offer_move;
pub(crate) mod price_rule;
#[cfg(test)]
mod tests;

use symphony_model::{
    alert::{Event, Rule, Rules, Scope},
    change::Change,
    item::Item,
    update::{FurtherEvents, Observer, Raised},
};

pub use self::{
    new_low::may_repeat,
    offer_move::{OfferMove, PriceMove},
};
use crate::offers::Offers;

/// Puts a reached target before the largest fall, whose rank is −20,001.
const TARGET_RANK: i64 = -100_000;

/// Compares changed prices with those of other shops, and decides the events about price and stock.
#[derive(Default)]
pub struct PriceObserver {
    /// The offers of other shops that changed prices are compared with.
    pub offers: Offers,
}

impl Observer for PriceObserver {
    fn complete(&mut self, change: &mut Change, item: &Item) {
        self.offers.compare(item, change);
    }

    fn examine<'a>(&self, change: &'a Change) -> FurtherEvents<'a> {
        let offer = OfferMove::from_change(change);
        Box::new(move |event, rule| match event {
            Event::Cheaper => price_rule::is_rival_undercut(rule, change),
            // A tracked product raises some events only at the end of its check, when all its variants are stored.
            _ if price_rule::decides_per_product(rule, event) => false,
            _ => offer.raises(event, rule),
        })
    }

    fn drop_repeats<'a>(
        &self,
        events: &mut Vec<Event>,
        rule: &Rule,
        change: &'a Change,
        history: &mut dyn Iterator<Item = &'a Change>,
    ) {
        if may_repeat(events) {
            new_low::drop_repeats(events, price_rule::target_limit(rule).as_ref(), change, history);
        }
    }
}

/// Ranks the alerts of an update, and lets those about tracked products wait for the round of their shop.
///
/// The alert of any rule for people waits if its product has an alert of its own. The store then merges the two.
pub fn rank_and_defer(alerts: &mut [Raised], changes: &[Change], rules: &Rules) {
    for alert in alerts {
        let Some(Change { site, .. }) = change_of(alert, changes) else { continue };
        let is_of_product = alert.rule.is_owned_by_site() || rules.owned_by(site).is_some();
        finish(alert, is_of_product.then_some(site));
    }
}

/// Returns the change of an alert. `changes` are in the order of their ids.
pub fn change_of<'a>(alert: &Raised, changes: &'a [Change]) -> Option<&'a Change> {
    changes.get(changes.binary_search_by_key(&alert.change_id, |change| change.id).ok()?)
}

/// Returns whether the rule of an alert follows a whole product, and has raised an event that is about one variant.
pub fn is_about_one_variant(alert: &Raised) -> bool {
    alert.rule.scope == Scope::WholeSite && alert.events.iter().any(|event| price_rule::PER_VARIANT.contains(event))
}

/// Lets a reached target come first. An alert for people about a tracked `product` waits for the other checks of its shop,
/// so that a sale is one message.
pub(crate) fn finish(alert: &mut Raised, product: Option<&String>) {
    if alert.events.contains(&Event::Target) {
        alert.rank = alert.rank.saturating_add(TARGET_RANK);
    }
    alert.waits_for = product.filter(|_| alert.rule.is_for_people()).cloned();
}
