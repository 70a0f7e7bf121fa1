//! The part of a [`Raised`](super::Raised) alert that only offers and tracked products need.

use crate::{
    alert::{Event, Limit, Rule, Rules, Scope},
    change::Change,
};

/// Puts a reached target before the largest fall, whose rank is −20,001.
const TARGET_RANK: i64 = -100_000;

/// What the store needs to filter, defer and report an alert about an offer.
#[derive(Debug)]
pub struct OfferDetails {
    /// The name of the tracked product, if the alert waits for the other checks of its shop. A sale is then one message.
    pub product: Option<String>,
    /// The tracked product whose chosen variant limits the events, by `Product::drop_other_variants`.
    pub variant_of: Option<String>,
    /// See [`Rule::target_limit`].
    pub target: Option<Limit>,
    /// The change of a tracked product's offer, which is reported in place of the item's change.
    pub change: Option<Box<Change>>,
}

impl OfferDetails {
    pub(super) fn new(rule: &Rule, change: &Change, events: &[Event]) -> Self {
        let waits_for_round = rule.is_product_alert() && rule.is_for_people();
        let follows_variant = rule.scope == Scope::Product && events.iter().any(|it| Event::PER_VARIANT.contains(it));
        Self {
            product: waits_for_round.then(|| change.site.clone()),
            variant_of: follows_variant.then(|| change.site.clone()),
            target: rule.target_limit(),
            change: None,
        }
    }

    /// Lets the alert of any `rule` for people wait for the shop's round, if its `site` is a tracked product. The store then
    /// merges it with the product's own alert.
    pub(super) fn join_product_alert(&mut self, rule: &Rule, rules: &Rules, site: &str) {
        if rule.is_for_people() && rules.product_alert(site).is_some() {
            self.product = Some(site.to_owned());
        }
    }
}

/// Returns the [rank](Change::rank) of an alert. A reached target comes first.
pub(super) fn rank(change: &Change, events: &[Event]) -> i64 {
    if events.contains(&Event::Target) { change.rank().saturating_add(TARGET_RANK) } else { change.rank() }
}
