//! Applies a check to a tracked product, and decides its alert.
//!
//! This happens when the run has ended, because only then all variants have their new prices.

use super::{
    history::{History, PriceStep},
    identity::Identity,
    offer::{self, ProductOffer},
    product::{Failing, Product},
    renumbering::ChosenVariant,
    site::TrackedSite,
};
use crate::{
    alert::{Event, Limit, Rule, new_low},
    change::{Change, ChangeKind, ChangedValues},
    item::{Item, Money, Source},
    run::{
        RunResult,
        product::{Failure, ProblemCause},
    },
    stock::Stock,
    update::Raised,
};

/// A run of a tracked product's site.
pub struct Check<'a> {
    /// The product's settings.
    pub site: &'a TrackedSite,
    /// Its result.
    pub result: &'a RunResult,
    /// When the run before has started.
    pub previous_at_ms: Option<i64>,
    /// The items of the site that are not gone.
    pub items: &'a [Item],
    /// Their changes after [`Product::last_change_id`], the oldest first.
    pub changes: &'a [Change],
    /// The alert of the product.
    pub rule: Option<&'a Rule>,
}

impl Product {
    /// Returns whether a result is the second in a row that finds no page. The product's items are gone then.
    pub fn leaves_with(&self, result: &RunResult) -> bool {
        let cause = failure(result).map(|failure| failure.cause);
        cause == Some(ProblemCause::Missing) && self.summary.cause() == cause
    }

    /// Returns the ids of the predecessor's items that a run has left behind, if it has accepted whichever product it found.
    pub fn left_behind<'a>(&self, result: &'a RunResult) -> Vec<&'a String> {
        let has_accepted = self.baseline.settings.is_none() && failure(result).is_none();
        result.unread.iter().filter(|_| has_accepted).map(|item| &item.id).collect()
    }

    /// Returns the variant that the address names, if the product does not follow one yet.
    pub fn variant_to_adopt<'a>(
        &self,
        site: &TrackedSite,
        result: &'a RunResult,
        items: &'a [Item],
    ) -> Option<&'a String> {
        let result = result.product.as_ref().filter(|_| !self.baseline.is_variant_settled)?;
        result.named_variant.as_ref().or_else(|| Some(&offer::named_by(&site.url, items)?.id))
    }

    /// Applies a check, and returns its alert.
    pub fn check(&mut self, check: &Check<'_>) -> Option<Raised> {
        let RunResult { finished_at_ms, next_at_ms, .. } = *check.result;
        self.summary.every_ms = next_at_ms.map(|at_ms| at_ms.saturating_sub(finished_at_ms));
        let target = check.rule.and_then(|rule| rule.target.as_ref()).map(Limit::price);
        if target != self.baseline.target {
            self.baseline.target = target;
            self.baseline.is_currency_reported = false;
            self.history.restart_target();
        }

        if let Some(failure) = failure(check.result) {
            return self.fail(failure, check);
        }
        if check.items.is_empty() {
            return self.fail(ProblemCause::NoProduct.into(), check);
        }
        let settings = check.result.product.as_ref().map(|result| result.settings);
        let has_same_settings = settings == self.baseline.settings;
        let is_correction = settings.is_some_and(|settings| self.is_corrected_by(settings));
        self.recognise(check);
        self.follow_renumbered_variant(check);
        match self.offer_among(check.items) {
            None => self.fail(ProblemCause::VariantGone.into(), check),
            Some(offer) if check.result.unread.iter().any(|item| item.id == offer.item_id) => {
                self.fail(ProblemCause::Failed.into(), check)
            }
            Some(offer) if offer.price.is_none() && offer.stock != Some(Stock::OutOfStock) => {
                self.fail(ProblemCause::NoPrice.into(), check)
            }
            Some(offer) if has_same_settings && self.has_lost_pick(&offer, check) => {
                self.fail(ProblemCause::PickLost.into(), check)
            }
            Some(offer) => self.succeed(offer, is_correction, check),
        }
    }

    /// Notes which product the check has seen. A successor begins a history of its own.
    fn recognise(&mut self, check: &Check<'_>) {
        let Some(result) = &check.result.product else { return };
        let before = self.baseline.settings.replace(result.settings);
        let is_verified = before.is_some_and(|before| before.address == result.settings.address);

        let seen = Identity::from_items(check.items);
        let mut is_successor = false;
        match &mut self.baseline.identity {
            Some(known) if is_verified || known.matches(&seen) || known.shares_title(&seen) => known.follow(seen),
            Some(known) => {
                *known = seen;
                is_successor = true;
                self.baseline.is_currency_reported = false;
                self.history = History::default();
                self.summary.offer = None;
                self.baseline.predecessor_change_id = self.baseline.last_change_id;
            }
            None => self.baseline.identity = Some(seen),
        }

        // A picked price makes the variants one item.
        let has_new_settings = before != Some(result.settings) && (before.is_some() || check.site.is_picked);
        let has_lost_variant = has_new_settings && self.offer_among(check.items).is_none();
        if has_lost_variant || is_successor || (before.is_some() && !is_verified) {
            self.summary.variant.clone_from(&result.named_variant);
            self.baseline.is_variant_settled = self.summary.variant.is_some();
        }
    }

    /// Follows the chosen variant to its new item. The id of a variant changes with its SKU.
    fn follow_renumbered_variant(&mut self, check: &Check<'_>) {
        let summary = &self.summary;
        let Some(offer) = summary.offer.as_ref().filter(|it| summary.variant.as_ref() == Some(&it.item_id)) else {
            return;
        };
        let chosen = ChosenVariant {
            id: &offer.item_id,
            title: &summary.title,
            price: offer.price.as_ref(),
            gtin: summary.gtin.as_ref(),
        };
        let is_new = |item: &Item| check.changes.iter().any(|it| it.item_id == item.id && it.kind == ChangeKind::New);
        if let Some(item) = chosen.successor(check.items, check.items.iter().all(is_new)) {
            self.summary.variant = Some(item.id.clone());
        }
    }

    /// Returns whether a picked price has come into doubt. If the picked element has vanished, as at the end of a sale, the
    /// automatic price takes over, unless the page has another amount that is nearer to the last price.
    fn has_lost_pick(&self, offer: &ProductOffer, check: &Check<'_>) -> bool {
        let Some(item) = check.items.iter().find(|item| item.id == offer.item_id) else { return false };
        let doubt = item.doubts().remove("price").filter(|_| check.site.is_picked && !self.summary.is_price_doubted);
        let Some((doubt, last)) = doubt.zip(self.summary.price()) else { return false };

        let distance = |price: &Money| price.change_from(last).map(i64::abs);
        let other = doubt.other.as_ref().and_then(Money::of).and_then(|other| distance(&other));
        let is_other_nearer = other.is_some() && other < offer.price.as_ref().and_then(distance);
        is_other_nearer || item.source("price") == Some(Source::Selector)
    }

    fn fail(&mut self, failure: Failure, check: &Check<'_>) -> Option<Raised> {
        let is_gone = self.leaves_with(check.result) || failure.cause == ProblemCause::VariantGone;
        let ends_outage = is_gone && self.summary.offer.is_some();
        let before = self.summary.failing.take();
        self.summary.failing = Some(Failing {
            failure,
            last_good_at_ms: before.as_ref().map_or(check.previous_at_ms, |before| before.last_good_at_ms),
            is_repeated: before.as_ref().is_some_and(|before| !before.is_gone),
            is_gone,
            is_told: !ends_outage && before.as_ref().is_some_and(|before| before.is_told),
            reported_at_ms: before.and_then(|before| before.reported_at_ms).filter(|_| !ends_outage),
        });
        if !is_gone {
            return None;
        }

        let change = check.latest_change(self.summary.offer.as_ref()?);
        self.record(PriceStep::new(None, check.result.finished_at_ms), false, check);
        let change = change.filter(|change| change.kind == ChangeKind::Gone && !change.values.retired)?;
        Some(check.alert(change, vec![Event::Gone]))
    }

    fn succeed(&mut self, offer: ProductOffer, is_correction: bool, check: &Check<'_>) -> Option<Raised> {
        // The price also changes when a cheaper variant sells out.
        let change = check.latest_change(&offer).or_else(|| check.latest_change(self.summary.offer.as_ref()?));
        let is_correction = is_correction || change.is_some_and(|change| change.values.correction);
        let mut events = check.rule.map(|rule| self.events(rule, &offer)).unwrap_or_default();
        if self.history.is_gone() && !events.contains(&Event::BackInStock) {
            events.extend(change.filter(|change| !change.values.retired).map(|_| Event::BackInStock));
        }

        let reported = change.filter(|_| !is_correction && !events.is_empty());
        let alert = reported.map(|change| {
            let offer_change = self.offer_change(change, &offer, check.items);
            Raised {
                offer_change: offer_change.clone(),
                ..check.alert(offer_change.as_deref().unwrap_or(change), events)
            }
        });

        self.record(PriceStep::new(Some(&offer), check.result.finished_at_ms), is_correction, check);
        self.summary.failing = None;
        self.summarize(offer, check.items);
        if change.is_some_and(|change| change.kind != ChangeKind::New) && self.summary.picture.is_none() {
            // A picture that has failed is tried again with each change, and not with each check.
            self.baseline.picture_source = None;
        }
        alert
    }

    /// Returns the change from the last offer to this one, if the `change` of the item tells something else. That is so if
    /// another variant has become the cheapest, or the product was removed or sold out in between.
    fn offer_change(&self, change: &Change, offer: &ProductOffer, items: &[Item]) -> Option<Box<Change>> {
        let item = items.iter().find(|item| item.id == offer.item_id)?;
        let before = self.summary.offer.as_ref();
        let kind = match before {
            None => ChangeKind::New,
            Some(_) if self.history.is_gone() => ChangeKind::Back,
            Some(_) => ChangeKind::Changed,
        };
        let offered = offer.price.as_ref().and_then(|price| self.history.last_offered(&price.currency));
        let old_price = offered.or(self.history.price()).cloned();
        let old_stock = before.and_then(|before| before.stock);

        // A page may tell its stock only while it is sold out.
        let stock = if has_arrived(old_stock, offer.stock) { Some(Stock::InStock) } else { offer.stock };

        let own = &change.values;
        if change.item_id == item.id
            && change.kind == kind
            && own.old_price == old_price
            && own.old_stock == old_stock
            && own.stock == stock
        {
            return None;
        }
        let unchanged = ChangedValues::between(Some(item), item);
        let values = ChangedValues {
            old_price,
            old_stock,
            stock,
            old_at_ms: None,
            reading_changed: own.reading_changed,
            ..unchanged
        };
        Some(Box::new(Change { kind, item_id: item.id.clone(), values, ..change.clone() }))
    }

    fn record(&mut self, step: PriceStep, is_correction: bool, check: &Check<'_>) {
        if is_correction {
            self.history.correct(step);
        } else {
            self.history.push(step);
        }
        self.baseline.last_change_id = check.changes.last().map_or(self.baseline.last_change_id, |change| change.id);
    }

    /// Returns what the rule reports about an offer that is not in the history yet.
    fn events(&self, rule: &Rule, offer: &ProductOffer) -> Vec<Event> {
        let Some(price) = offer.price.as_ref().filter(|_| !offer.is_sold_out) else { return Vec::new() };
        let Some(amount) = price.micros() else { return Vec::new() };
        let currency = &price.currency;
        let earlier = self.history.amounts(currency);
        let old_price = self.history.last_offered(currency);
        let old_stock = self.summary.offer.as_ref().and_then(|offer| offer.stock);
        let target =
            self.baseline.target.as_ref().filter(|target| target.currency == *currency).and_then(Money::micros);

        let has_happened = |event: &Event| match event {
            Event::Target => target.is_some_and(|target| {
                new_low::meets_target(amount, target, &self.history.amounts_since_target(currency))
            }),
            Event::AnyFall => rule.events.contains(event) && new_low::is_new_fall(amount, &earlier),
            Event::PriceRose => old_price.is_some_and(|old| rule.reports_rise(old, price)),
            Event::BackInStock => rule.events.contains(event) && has_arrived(old_stock, offer.stock),
            _ => false,
        };
        Event::PER_PRODUCT.into_iter().filter(|event| rule.decides_per_product(*event)).filter(has_happened).collect()
    }
}

impl Check<'_> {
    fn latest_change(&self, offer: &ProductOffer) -> Option<&Change> {
        self.changes.iter().rev().find(|change| change.item_id == offer.item_id)
    }

    /// Returns an alert for the product's recipients. A webhook gets no event that its rule has not asked for, unless that
    /// is `per_product`.
    fn alert(&self, change: &Change, events: Vec<Event>) -> Raised {
        let usual = Rule { is_product_alert: true, ..Rule::default() };
        let rule = self.rule.filter(|rule| rule.per_product || rule.channel.webhook.is_none());
        Raised::new(rule.unwrap_or(&usual), change, events)
    }
}

fn has_arrived(old: Option<Stock>, new: Option<Stock>) -> bool {
    matches!(
        (old, new),
        (Some(Stock::OutOfStock), Some(Stock::InStock) | None) | (Some(Stock::Preorder), Some(Stock::InStock))
    )
}

/// Returns why a run has not read its product. Scrapers of earlier releases, and runs that could not start, have only
/// findings.
fn failure(result: &RunResult) -> Option<Failure> {
    if let Some(product) = &result.product {
        return product.failure.clone();
    }
    let finding = result.findings.iter().find(|finding| finding.broken)?;
    Some(Failure::new(ProblemCause::Failed, &finding.text))
}
