//! Asks whether a page with another title is the same product, and takes the user's answer.
//!
//! "Blanket – Rea" at €60 may be the blanket of €100, and "Camera case" at €30 is not the camera of €500. No list of words
//! tells them apart in all languages. So neither price is stored, and the user hears of both at once.

use super::{
    facts::Check,
    offer::named_by,
    product::{Product, ProductBaseline, ProductSummary, Question},
};
use crate::{
    item::Money,
    run::{RunResult, product::ProblemCause},
};

/// Time for which a question waits for those about other products of its shop, so that a campaign is one notice.
const QUESTION_WAIT_MS: i64 = 15_000;

/// A title that comes and goes within this time is asked about once.
const QUESTION_MEMORY_MS: i64 = 7 * 24 * 3_600_000;

impl Product {
    /// Takes the other product that the last check has found for this one. The history goes on.
    pub fn confirm_same(&mut self, address: u32) {
        if self.summary.cause() != Some(ProblemCause::OtherProduct) {
            return;
        }
        match (&mut self.baseline.identity, self.baseline.other.clone()) {
            // The page may change again before the next check, so only what the user has seen is admitted.
            (Some(known), Some(seen)) => known.follow(*seen),
            // A scraper of release 0.2.2 does not tell what it has seen.
            (identity, _) => *identity = None,
        }
        self.move_to_address(address);
    }

    /// Expects the product at the address with this hash. Another product there is a question, as at the old address.
    pub fn move_to_address(&mut self, address: u32) {
        self.baseline.confirmed_address = self.baseline.settings.map(|_| address);
    }

    /// Returns whether a result is the first to read the product where the user has confirmed it.
    pub fn arrives_with(&self, result: &RunResult) -> bool {
        let found = result.product.as_ref().filter(|found| found.failure.is_none());
        found.is_some_and(|found| self.baseline.confirmed_address == Some(found.settings.address))
    }

    /// Notes whether the last check has found a similar title at a lower price. Returns whether the user has yet to hear
    /// that price. `before` is the summary before the check.
    pub fn note_possible_sale(&mut self, before: &ProductSummary, now_ms: i64) -> bool {
        let Self { summary, baseline, .. } = self;
        let Some(failing) = &mut summary.failing else { return false };
        let price = baseline.possible_sale();
        failing.is_asked = price.is_some();

        let was_asked = before.failing.as_ref().is_some_and(|failing| failing.is_asked);
        let is_recent = |question: &&Question| now_ms.saturating_sub(question.due_at_ms) < QUESTION_MEMORY_MS;
        let told = summary.question.as_ref().filter(|question| was_asked || is_recent(question));
        price.is_some_and(|price| told.is_none_or(|told| price.change_from(&told.price).is_none_or(i64::is_negative)))
    }

    /// Notes the question about a [possible sale](Self::note_possible_sale), and returns when its notice leaves. It joins a
    /// notice that waits for this product, or for the `others` of its shop.
    pub fn ask_about_sale(&mut self, others: &[&ProductSummary], now_ms: i64) -> i64 {
        let latest_ms = now_ms + QUESTION_WAIT_MS;
        let notices = others.iter().copied().chain([&self.summary]).filter_map(ProductSummary::question_due_at_ms);
        let due_at_ms = notices.filter(|at_ms| (now_ms + 1..latest_ms).contains(at_ms)).min().unwrap_or(latest_ms);

        self.summary.question = self.baseline.possible_sale().map(|price| Question { price: price.clone(), due_at_ms });
        due_at_ms
    }

    /// Returns the id of the item whose price counts.
    pub fn item_id(&self) -> Option<&str> {
        self.summary.offer.as_ref().map(|offer| offer.item_id.as_str())
    }

    /// Follows the variant that a confirmed address names, unless the user's own choice holds.
    pub(super) fn adopt_variant_of_address(&mut self, check: &Check<'_>) {
        let Some(result) = check.result.product.as_ref().filter(|_| self.arrives_with(check.result)) else { return };
        let is_open = !self.baseline.is_variant_settled || self.offer_among(check.items).is_none();
        let named = result.named_variant.as_ref().or_else(|| Some(&named_by(&check.site.url, check.items)?.id));
        if let Some(id) = named.filter(|_| is_open) {
            self.summary.variant = Some(id.clone());
            self.baseline.is_variant_settled = true;
            self.log().keep_history();
        }
    }
}

impl ProductBaseline {
    fn possible_sale(&self) -> Option<&Money> {
        self.identity.as_ref()?.possible_sale(self.other.as_deref()?)
    }
}

impl ProductSummary {
    /// Returns when the notice with the product's open question leaves.
    pub fn question_due_at_ms(&self) -> Option<i64> {
        self.failing.as_ref().filter(|failing| failing.is_asked)?;
        self.question.as_ref().map(|question| question.due_at_ms)
    }
}
