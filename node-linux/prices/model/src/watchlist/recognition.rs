//! Decides which product and which variant a check has seen, and whether their price can be trusted.

use symphony_model::{
    change::ChangeKind,
    item::{Item, Money, Source},
    run::{
        RunResult,
        check::{CheckResult, Failure, Identity, ProblemCause},
    },
};

use super::{
    check_log::{CheckLog, Renumbering},
    facts::Check,
    history::History,
    offer::{self, ProductOffer},
    product::Product,
    renumbering::ChosenVariant,
    site::TrackedSite,
    variant_label,
};
use crate::identity;

impl Product {
    /// Returns the ids of the stored items that no longer belong to the product after a run.
    ///
    /// Usually an item that the run has not read stays. But if the run has accepted whichever product it found, such items
    /// are those of the former product. If the product has moved, they are those of its old page.
    pub fn items_to_retire<'a>(&self, result: &'a RunResult) -> Vec<&'a String> {
        let has_accepted_any = self.baseline.settings.is_none() && result.check_failure().is_none();
        if !has_accepted_any && !self.is_read_at_confirmed_address(result) {
            return Vec::new();
        }
        result.unread.iter().map(|item| &item.id).collect()
    }

    /// Lets the next good check choose the variant with this label.
    pub fn want_variant(&mut self, label: String) {
        self.baseline.wanted_variant = Some(label);
    }

    /// Returns the wanted variant, or the one that the address names if the product does not follow one yet.
    pub fn variant_to_adopt<'a>(
        &'a self,
        site: &TrackedSite,
        result: &'a RunResult,
        items: &'a [Item],
    ) -> Option<&'a String> {
        if let Some(label) = &self.baseline.wanted_variant {
            // An unmatched label is kept as the id. No item has it, so the variant is reported as gone.
            let id = variant_label::find(label, items).map_or(label, |item| &item.id);
            return (result.check_failure().is_none() && !items.is_empty()).then_some(id);
        }
        // The variants at a new address have no changes from which the history could be derived.
        let is_open = !self.baseline.is_variant_settled && self.baseline.confirmed_address.is_none();
        let result = result.check.as_ref().filter(|_| is_open)?;
        result.named_variant.as_ref().or_else(|| Some(&offer::named_by(&site.url, items)?.id))
    }

    /// Notes which product a check has read. A successor begins a history of its own.
    pub(super) fn recognise(&mut self, check: &Check<'_>) {
        let Some(result) = &check.result.check else { return };
        let is_verified = self.is_verified_by(check);
        let seen = identity::from_items(check.items);
        match &mut self.baseline.identity {
            Some(known) if is_verified || identity::matches(known, &seen) || identity::shares_title(known, &seen) => {
                identity::follow(known, seen);
            }
            Some(_) => self.begin_successor(seen, result),
            None => self.baseline.identity = Some(seen),
        }

        if !self.is_read_at_confirmed_address(check.result) && self.is_variant_void(check, result) {
            self.take_named_variant(result);
        }
        self.baseline.settings = Some(result.settings);
    }

    /// Returns whether the scraper was told which product to expect, so that it has published no other.
    pub(super) fn is_verified_by(&self, check: &Check<'_>) -> bool {
        check.settings().is_some_and(|settings| self.is_expected_at(settings.address))
    }

    /// Follows the chosen variant to its new item. The id of a variant changes with its SKU.
    pub(super) fn follow_renumbered_variant(&mut self, check: &Check<'_>) {
        let summary = &self.summary;
        let Some(offer) = summary.offer.as_ref().filter(|it| summary.variant.as_ref() == Some(&it.item_id)) else {
            return;
        };
        let change = |id: &str, kind| check.changes.iter().rfind(|it| it.item_id == id && it.kind == kind);
        // A lost check may have stored a later price than the summary has.
        let last_price = change(&offer.item_id, ChangeKind::Gone).and_then(|gone| gone.values.price.as_ref());
        let chosen = ChosenVariant {
            id: &offer.item_id,
            title: &summary.title,
            price: last_price.or(offer.price.as_ref()),
            gtin: summary.gtin.as_ref(),
        };
        let are_all_new = check.items.iter().all(|item| change(&item.id, ChangeKind::New).is_some());
        let confirmed =
            || chosen.on_confirmed_page(check.items).filter(|_| self.is_read_at_confirmed_address(check.result));
        let Some(item) = chosen.successor(check.items, are_all_new).or_else(confirmed) else { return };

        let old_item_id = offer.item_id.clone();
        let arrival = check.changes.iter().find(|it| it.item_id == item.id && it.values.title == item.title);
        let change_id = arrival.map_or(0, |change| change.id).max(self.log().end() + 1);
        self.log().renumber(Renumbering { old_item_id, item_id: item.id.clone(), change_id });
        self.summary.variant = Some(item.id.clone());
    }

    /// Returns the offer on a page that was read, or why it has none to trust.
    pub(super) fn trusted_offer(&self, check: &Check<'_>, has_same_settings: bool) -> Result<ProductOffer, Failure> {
        let cause = match self.offer_among(check.items) {
            None => ProblemCause::VariantGone,
            Some(offer) if check.result.unread.iter().any(|item| item.id == offer.item_id) => ProblemCause::Failed,
            Some(offer) if offer.lacks_price() => ProblemCause::NoPrice,
            Some(offer) if has_same_settings && self.has_lost_pick(&offer, check) => ProblemCause::PickLost,
            Some(offer) => return Ok(offer),
        };
        Err(cause.into())
    }

    fn begin_successor(&mut self, identity: Identity, result: &CheckResult) {
        let last_change_id = self.log().end();
        self.history = History::default();
        self.summary.offer = None;
        self.summary.question = None;
        self.baseline.identity = Some(identity);
        self.baseline.is_currency_reported = false;
        self.baseline.predecessor_change_id = last_change_id;
        self.baseline.log = Some(CheckLog::after(last_change_id));
        self.take_named_variant(result);
    }

    /// Returns whether new settings have ended the choice of a variant.
    fn is_variant_void(&self, check: &Check<'_>, result: &CheckResult) -> bool {
        // A picked price makes the variants one item.
        let is_missing = self.offer_among(check.items).is_none();
        match self.baseline.settings {
            Some(old) if old.address != result.settings.address => true,
            Some(old) => is_missing && old != result.settings,
            None => is_missing && check.site.is_picked,
        }
    }

    fn take_named_variant(&mut self, result: &CheckResult) {
        self.summary.variant.clone_from(&result.named_variant);
        self.baseline.is_variant_settled = self.summary.variant.is_some();
        self.log().keep_history();
    }

    /// Returns whether a picked price has come into doubt. If the picked element has vanished, as at the end of a sale, the
    /// automatic price takes over, unless the page has another amount that is nearer to the last price.
    fn has_lost_pick(&self, offer: &ProductOffer, check: &Check<'_>) -> bool {
        let Some(item) = check.item(&offer.item_id) else { return false };
        let doubt = item.doubts().remove("price").filter(|_| check.site.is_picked && !self.summary.is_price_doubted);
        let Some((doubt, last)) = doubt.zip(self.summary.price()) else { return false };

        let distance = |price: &Money| price.change_from(last).map(i64::abs);
        let other = doubt.other.as_ref().and_then(Money::of).and_then(|other| distance(&other));
        let is_other_nearer = other.is_some() && other < offer.price.as_ref().and_then(distance);
        is_other_nearer || item.source("price") == Some(Source::Selector)
    }
}
