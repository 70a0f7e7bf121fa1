//! Derives the history of a product from its stored changes, the log of its checks, and the user's variant.
//!
//! `rebuild` keeps the steps that the facts no longer tell, as after retention, and derives only the later ones.
//! `derive_anew` discards all steps. That is needed when the user chooses a variant whose prices the history does not
//! have.

use std::collections::HashSet;

use symphony_model::{change::Change, item::Item, run::check::ProblemCause};

use super::{
    check_log::{CheckLog, Effect, LoggedCheck, split_after, split_into_checks},
    facts::StoredFacts,
    offer::{ProductOffer, VariantOffers},
    product::Product,
    site::TrackedSite,
};
use crate::identity;

impl Product {
    /// Returns the product of a site that may have been read before.
    pub fn from_facts(site: &TrackedSite, facts: &StoredFacts) -> Self {
        let StoredFacts { items, changes, .. } = facts;
        let mut product = Self::default();
        product.baseline.last_change_id = changes.last().map_or(0, |change| change.id);
        product.derive_anew(facts);

        if !items.is_empty() {
            product.baseline.identity = Some(identity::from_items(items));
        } else if let Some(last) = changes.last().filter(|last| !last.values.retired) {
            product.baseline.identity = Some(identity::from_title(&last.values.title, &last.values.url));
            product.summary.title.clone_from(&last.values.title);
            product.summarize(ProductOffer::after(last), items);
        }
        product.baseline.settings = product.baseline.identity.is_some().then_some(site.hashes);
        product
    }

    /// Follows one variant, or any, and derives its history.
    pub fn choose_variant(&mut self, variant: Option<String>, facts: &StoredFacts) {
        let is_only_item = |id: &String| self.summary.offer.as_ref().is_some_and(|offer| offer.item_id == *id);
        let mut ids = facts.items.iter().map(|item| &item.id).chain(facts.changes.iter().map(|change| &change.item_id));
        let has_same_offers = variant == self.summary.variant || ids.all(is_only_item);

        let counted = self.counted_offers(facts);
        self.baseline.is_variant_settled = true;
        self.baseline.wanted_variant = None;
        self.summary.variant.clone_from(&variant);
        self.summary.forget_recent_prices();
        // The stored steps stay if the choice changes no offer. They also stay if the chosen variant has been the one
        // that counted, and retention has deleted changes: deriving anew would lose the prices of those changes.
        let has_always_counted = !self.log().mixes_variants && counted == self.counted_offers(facts);
        let may_lack_changes = facts.deleted_change_id > 0 && !self.history.steps.is_empty();

        if has_same_offers || (has_always_counted && may_lack_changes) {
            self.rebuild(facts);
        } else {
            self.summary.failing.take_if(|failing| failing.failure.cause == ProblemCause::VariantGone);
            self.log().reconsider(variant.as_deref(), &facts.changes);
            self.derive_anew(facts);
        }
    }

    /// Derives the history and its summary again. The steps whose facts are no longer stored stay as they are.
    pub fn rebuild(&mut self, facts: &StoredFacts) {
        let log = self.log().clone();
        let kept_change_id = self.kept_change_id(&log, facts.deleted_change_id);
        let before_target = self.history.before_target;

        self.history.truncate_after(kept_change_id);
        self.replay(&log, &facts.items, split_after(&facts.changes, kept_change_id).1);
        self.history.before_target = before_target;
        if let Some(offer) = self.summary.offer.take() {
            self.summarize(offer, &[]);
        }
    }

    /// Returns the offer that has counted before the stored changes, and those after each of their checks.
    fn counted_offers(
        &self,
        StoredFacts { items, changes, deleted_change_id }: &StoredFacts,
    ) -> Vec<Option<ProductOffer>> {
        let mut offers = VariantOffers::before(changes, items);
        let mut counted = vec![self.offer_at(&offers, *deleted_change_id)];
        for changes in split_into_checks(changes) {
            offers.apply(changes);
            counted.extend(changes.last().map(|last| self.offer_at(&offers, last.id)));
        }
        counted
    }

    /// Replaces the history by what the stored changes tell.
    fn derive_anew(&mut self, facts: &StoredFacts) {
        let StoredFacts { items, changes, .. } = facts;
        let counted: HashSet<_> = self.counted_offers(facts).into_iter().flatten().map(|offer| offer.item_id).collect();
        self.log().mixes_variants = self.summary.variant.is_none() && counted.len() > 1;

        let log = self.log().clone();
        self.history.clear_steps();
        self.replay(&log, items, changes);
        self.history.restart_target();
        self.baseline.told_deal = None;

        // Retention may have deleted all changes of the variant. Later changes are left to their check, and its alert.
        let offers = VariantOffers::before(split_after(changes, log.end()).1, items);
        if let Some(offer) = self.offer_at(&offers, log.end()) {
            let at_ms = items.iter().map(|item| item.scraped_at_ms).max().unwrap_or_default();
            self.record(Some(&offer), LoggedCheck { last_change_id: log.end(), at_ms, effect: Effect::Adds });
            self.summarize(offer, items);
        }
    }

    /// Continues the history with those of the `changes` that have had their check.
    fn replay(&mut self, log: &CheckLog, items: &[Item], changes: &[Change]) {
        let mut offers = self.offers_before(changes, items);
        let (unlogged, mut rest) = split_after(changes, log.after_change_id);
        for changes in split_into_checks(unlogged) {
            let Some(last) = changes.last() else { continue };
            offers.apply(changes);
            let offer = self.offer_at(&offers, last.id);
            let effect = self.effect_without_result(changes, offer.as_ref());
            self.history.apply(offer.as_ref(), LoggedCheck { last_change_id: last.id, at_ms: last.at_ms, effect });
        }

        for check in &log.checks {
            let (changes, later) = split_after(rest, check.last_change_id);
            rest = later;
            if !changes.is_empty() {
                offers.apply(changes);
                let offer = self.offer_at(&offers, check.last_change_id);
                self.history.apply(offer.as_ref(), *check);
            }
        }
    }

    /// Returns the id of the change up to which the stored history is the only record.
    fn kept_change_id(&self, log: &CheckLog, deleted_change_id: i64) -> i64 {
        let mut kept = log.after_change_id.max(log.kept_change_id);
        if deleted_change_id > kept {
            // Retention may have stopped within a check.
            let mut ends = log.checks.iter().map(|check| check.last_change_id);
            kept = ends.find(|id| *id >= deleted_change_id).unwrap_or(log.end());
        }

        // A correction may have removed a kept step. Repeating it would remove another one.
        let correction = log.checks.iter().rfind(|check| check.effect == Effect::Corrects);
        let correction = correction.filter(|_| self.history.len_up_to(kept) > 0);
        correction.map_or(kept, |check| kept.max(check.last_change_id))
    }

    /// Returns the offers with which the history continues.
    pub(super) fn offers_before(&self, changes: &[Change], items: &[Item]) -> VariantOffers {
        let mut offers = VariantOffers::before(changes, items);
        if self.history.steps.is_empty() {
            // The items of a predecessor leave only after the first items of its successor have come.
            offers.remove_leaving(changes);
        }
        offers
    }

    /// Returns the offer that has counted for the product at a change.
    pub(super) fn offer_at(&self, offers: &VariantOffers, change_id: i64) -> Option<ProductOffer> {
        let log = self.baseline.log.as_ref();
        offers.choose(self.summary.variant.as_deref().map(|id| log.map_or(id, |log| log.item_at(id, change_id))))
    }

    /// Returns the effect of a check of which only the changes are known.
    pub(super) fn effect_without_result(&self, changes: &[Change], offer: Option<&ProductOffer>) -> Effect {
        let is_removal = changes.last().is_some_and(|change| change.values.retired);
        if changes.iter().any(Change::corrects_price) {
            Effect::Corrects
        } else if offer.is_none() && (is_removal || self.history.steps.is_empty()) {
            Effect::Nothing
        } else {
            Effect::Adds
        }
    }
}
