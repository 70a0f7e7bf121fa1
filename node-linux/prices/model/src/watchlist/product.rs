//! What the database knows of a tracked product, beside its site, its rule and its items.
//!
//! A check that finds nothing new changes none of it: the time of the last check is that of the site's last run.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use symphony_model::{
    gtin,
    health::{CheckOutcome, SiteChecks},
    item::{Item, Money},
    run::check::{Expectation, Identity, ProblemCause, SettingsHashes},
};

use super::{
    check_log::{CheckLog, LoggedCheck},
    failing::Failing,
    history::History,
    offer::{ProductOffer, is_about_other_offer},
    outage::OutageKind,
    picture::PictureRetry,
    recent::RecentPrices,
    site::TrackedSite,
};
use crate::matching;

/// A tracked product. Each field is a column.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct Product {
    /// The title that the user has given it.
    pub own_title: Option<String>,
    /// What the watchlist shows.
    pub summary: ProductSummary,
    /// The prices that the product has had. See [`Product::rebuild`].
    pub history: History,
    /// What the next check is compared with.
    pub baseline: ProductBaseline,
}

/// The part of a product that is read for all products at once. Empty members would be a third of its JSON.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProductSummary {
    /// The shop's title.
    pub(super) title: String,
    /// The URL of the offer's item. The product's address may redirect to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) item_url: Option<String>,
    /// The offer at the last good check, with the last known price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) offer: Option<ProductOffer>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_price_doubted: bool,
    /// Whether the doubt is that the price is for a used piece, or only for some buyers.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_other_offer: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) old_price: Option<Money>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) changed_at_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) lowest: Option<Money>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_price_ignored: bool,
    /// The recent prices at the last good check. They are missing from an edit of the history until the next one, and in
    /// the rows of earlier releases. See [`super::ProductRow::lacks_recent_prices`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) recent: Option<RecentPrices>,
    /// Up to this time, a check that finds nothing new gives the same recent prices. It is missing until they are derived.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) recent_until_ms: Option<i64>,
    /// Id of the item of the chosen variant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) variant: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) gtin: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) mpn: Option<String>,
    /// Time between checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) every_ms: Option<i64>,
    /// Changes with the picture.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) picture: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) failing: Option<Failing>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) question: Option<Question>,
}

/// The latest question whether a similar title at a lower price is this product.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Question {
    pub(super) price: Money,
    #[serde(default)]
    pub(super) titles: BTreeSet<String>,
    /// The database has it under its released name.
    #[serde(rename = "due_at_ms")]
    pub(super) asked_at_ms: i64,
}

/// What the next check of a product is compared with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProductBaseline {
    pub(super) identity: Option<Identity>,
    /// The settings of the last good check. Without them, the next check accepts any product.
    pub(super) settings: Option<SettingsHashes>,
    /// What the last check has found in place of the product.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) other: Option<Box<Identity>>,
    /// Hash of the address at which the user has said that the product is, until a check has read it there.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) confirmed_address: Option<u32>,
    /// The changes up to this id are those of a predecessor.
    pub(super) predecessor_change_id: i64,
    /// The last change before the end of the last check that has read the product, or found it gone.
    pub(super) last_change_id: i64,
    pub(super) log: Option<CheckLog>,
    /// Whether the user or the address has settled the variant.
    pub(super) is_variant_settled: bool,
    /// The label of the variant that the user has chosen in the preview, until a check has read the variants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) wanted_variant: Option<String>,
    pub(super) target: Option<Money>,
    /// The last price of the present deal that a person was told.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) told_deal: Option<Money>,
    /// Whether a notice has said that the target has another currency.
    pub(super) is_currency_reported: bool,
    /// The stored outages of which the product is or was a part.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) outages: Vec<OutageKind>,
    pub(super) picture_source: Option<String>,
    /// Set while the picture from there has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) picture_retry: Option<PictureRetry>,
}

impl Product {
    /// Returns what the next check should find.
    pub fn expected(&self, site: &TrackedSite) -> Expectation {
        Expectation {
            identity: self.baseline.identity.clone().filter(|_| self.is_expected_at(site.hashes.address)),
            settings: site.hashes,
            is_correction: self.is_corrected_by(site.hashes),
            failures: self.summary.failing.as_ref().map_or(0, |failing| failing.checks),
            picture_source: self.baseline.picture_source.clone(),
            picture_retry_at_ms: self.picture_retry_at_ms(),
        }
    }

    /// Returns the target that the latest check has seen.
    pub fn target(&self) -> Option<&Money> {
        self.baseline.target.as_ref()
    }

    /// Lets the next check accept whichever product it finds, if the last one has found another.
    pub fn accept_successor(&mut self) {
        if self.summary.cause() == Some(ProblemCause::OtherItem) {
            self.baseline.settings = None;
            self.baseline.confirmed_address = None;
        }
    }

    /// Begins again after a removal. The history stays if the address still has the same product.
    pub fn track_again(&mut self) {
        self.baseline.wanted_variant = None;
        self.baseline.confirmed_address = None;
        self.baseline.settings = None;
        self.baseline.is_currency_reported = false;
        self.baseline.target = None;
        self.baseline.picture_source = None;
        self.baseline.picture_retry = None;
        self.summary.picture = None;
        self.baseline.outages.clear();
        if let Some(failing) = &mut self.summary.failing {
            failing.leave_outage();
        }
    }

    /// Lets a price of the history count for nothing, or count again.
    pub fn set_ignored(&mut self, price: &Money, is_ignored: bool) {
        if is_ignored {
            self.history.ignore(price, false);
        } else {
            self.history.count_again(price);
        }
        // Deriving the history again would repeat the corrections, and ignore their prices once more.
        self.log().keep_history();
        self.summary.forget_recent_prices();
        if let Some(offer) = self.summary.offer.take() {
            self.summarize(offer, &[]);
        }
    }

    /// Returns the id after which the changes of its site are its own.
    pub fn first_change_id(&self) -> i64 {
        self.baseline.predecessor_change_id
    }

    /// Returns the id after which the next check needs the changes of its site.
    pub fn last_change_id(&self) -> i64 {
        self.baseline.last_change_id
    }

    /// Returns whether its last check has shown a problem.
    pub fn has_problem(&self) -> bool {
        self.summary.failing.is_some() || self.baseline.is_currency_reported
    }

    /// Returns whether a check of this address must find the known product.
    pub(super) fn is_expected_at(&self, address: u32) -> bool {
        let is_confirmed = self.baseline.confirmed_address == Some(address);
        self.baseline.settings.is_some_and(|before| before.address == address || is_confirmed)
    }

    /// Returns whether another price under these settings is a correction: the user has changed how the price is read.
    ///
    /// It is none after failed checks, because the shop may have changed the price meanwhile.
    pub(super) fn is_corrected_by(&self, settings: SettingsHashes) -> bool {
        let differs = |before: SettingsHashes| before.address == settings.address && before.price != settings.price;
        self.baseline.settings.is_some_and(differs) && self.summary.failing.is_none()
    }

    pub(super) fn offer_among(&self, items: &[Item]) -> Option<ProductOffer> {
        ProductOffer::choose(items.iter().map(ProductOffer::from_item), self.summary.variant.as_deref())
    }

    /// Updates the summary with an offer that the history has.
    pub(super) fn summarize(&mut self, offer: ProductOffer, items: &[Item]) {
        let Self { summary, history, .. } = self;
        if let Some(item) = items.iter().find(|item| item.id == offer.item_id) {
            summary.title.clone_from(&item.title);
            summary.item_url = Some(item.url.clone());
            let doubt = item.doubts().remove("price");
            summary.is_price_doubted = doubt.is_some();
            summary.is_other_offer = doubt.as_ref().is_some_and(is_about_other_offer);
            summary.gtin = gtin::from_item(item);
            summary.mpn = matching::mpn(item);
        }
        let change = history.last_change();
        summary.old_price = change.map(|(price, _)| price.clone());
        summary.changed_at_ms = change.map(|(_, at_ms)| at_ms);
        summary.lowest = history.lowest().cloned();
        summary.is_price_ignored = history.is_price_ignored();
        summary.offer = Some(ProductOffer { price: history.price().cloned(), ..offer });
    }

    /// Returns the log of the checks. For a product of release 0.2.2, the log begins after the stored history.
    pub(super) fn log(&mut self) -> &mut CheckLog {
        self.baseline.log.get_or_insert_with(|| CheckLog::after(self.baseline.last_change_id))
    }

    /// Adds a check to the history and to the log.
    pub(super) fn record(&mut self, offer: Option<&ProductOffer>, check: LoggedCheck) {
        let last_step = self.history.steps.last().cloned();
        self.history.apply(offer, check);
        let has_changes = check.last_change_id > self.log().end();
        if has_changes {
            self.log().push(check);
        }

        // A doubt that comes or goes can add a step, or clear the doubt of the last one. But it is no change of the
        // item, so `replay` could not derive that step again, and must keep it.
        let step = self.history.steps.last();
        let is_confirmed = last_step.as_ref().zip(step).is_some_and(|(old, new)| old.at_ms == new.at_ms && old != new);
        if is_confirmed || (!has_changes && step != last_step.as_ref()) {
            self.log().keep_history();
        }
    }
}

impl ProductSummary {
    /// Returns the facts from which the product's health follows.
    pub fn checks(&self) -> SiteChecks {
        let outcome = match &self.failing {
            Some(failing) if failing.is_gone => CheckOutcome::Gone,
            Some(_) => CheckOutcome::Failed,
            None if self.offer.is_none() => CheckOutcome::Unchecked,
            None => CheckOutcome::Found,
        };
        SiteChecks { outcome, every_ms: self.every_ms }
    }

    pub(super) fn cause(&self) -> Option<ProblemCause> {
        self.failing.as_ref().map(|failing| failing.failure.cause)
    }

    /// Returns when the last good check began, if the last one of any outcome began at `last_check_at_ms`.
    pub(super) fn last_good_at_ms(&self, last_check_at_ms: Option<i64>) -> Option<i64> {
        self.failing.as_ref().map_or(last_check_at_ms, |failing| failing.last_good_at_ms)
    }

    /// Lets the next check derive the recent prices again, after an edit of the history.
    pub(super) fn forget_recent_prices(&mut self) {
        self.recent = None;
        self.recent_until_ms = None;
    }

    pub(super) fn price(&self) -> Option<&Money> {
        self.offer.as_ref()?.price.as_ref()
    }
}
