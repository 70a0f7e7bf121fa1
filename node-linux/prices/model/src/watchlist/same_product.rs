//! Asks whether a page with another title is the same product, and takes the user's answer.
//!
//! "Blanket – Rea" at €60 may be the blanket of €100, and "Camera case" at €30 is not the camera of €500. No list of words
//! tells them apart in all languages. So neither price is stored, and the user hears of both at once.

use std::collections::BTreeSet;

use symphony_model::{
    item::Money,
    run::{RunResult, check::ProblemCause},
};

use super::{
    facts::Check,
    offer::named_by,
    product::{Product, ProductBaseline, ProductSummary, Question},
};
use crate::identity;

/// A title that comes and goes within this time is asked about once.
const QUESTION_MEMORY_MS: i64 = 7 * 24 * 3_600_000;

impl Product {
    /// Takes the user's answer that the other product, which the last check has found, is this one. The history goes on.
    pub fn confirm_same(&mut self, address: u32) {
        if self.summary.cause() != Some(ProblemCause::OtherItem) {
            return;
        }
        match (&mut self.baseline.identity, self.baseline.other.clone()) {
            // The page may change again before the next check, so only what the user has seen is admitted.
            (Some(known), Some(seen)) => identity::follow(known, *seen),
            // A product that release 0.2.2 has stored does not tell what was seen.
            (identity, _) => *identity = None,
        }
        self.move_to_address(address);
    }

    /// Expects the product at the address with this hash. Another product there is a question, as at the old address.
    pub fn move_to_address(&mut self, address: u32) {
        self.baseline.confirmed_address = self.baseline.settings.map(|_| address);
    }

    /// Returns whether a result is the first to read the product at the address that the user has confirmed. That completes a
    /// move to a new address, or the answer "same product".
    pub fn is_read_at_confirmed_address(&self, result: &RunResult) -> bool {
        let found = result.check.as_ref().filter(|found| found.failure.is_none());
        found.is_some_and(|found| self.baseline.confirmed_address == Some(found.settings.address))
    }

    /// Notes whether the last check has found a similar title at a lower price. Returns whether the user has yet to hear
    /// that price. `before` is the summary before the check.
    pub fn note_possible_sale(&mut self, before: &ProductSummary, now_ms: i64) -> bool {
        let Self { summary, baseline, .. } = self;
        let Some(failing) = &mut summary.failing else { return false };
        let sale = baseline.possible_sale();
        failing.awaits_answer = sale.is_some();
        let Some((price, titles)) = sale else { return false };
        let Some(question) = &summary.question else { return true };

        let was_asked = before.failing.as_ref().is_some_and(|failing| failing.awaits_answer);
        let is_recent = now_ms.saturating_sub(question.asked_at_ms) < QUESTION_MEMORY_MS;
        // A title may count the hours of a sale down, so another title at the same price is the same sale.
        let is_same_sale = !question.titles.is_disjoint(titles) || price.is_same(&question.price);
        let is_lower = price.change_from(&question.price).is_none_or(i64::is_negative);
        is_lower || !is_same_sale || !(was_asked || is_recent)
    }

    /// Notes the question about a [possible sale](Self::note_possible_sale). Its notice waits for the shop's round.
    pub fn ask_about_sale(&mut self, now_ms: i64) {
        let sale = self.baseline.possible_sale();
        self.summary.question =
            sale.map(|(price, titles)| Question { price: price.clone(), titles: titles.clone(), asked_at_ms: now_ms });
    }

    /// Forgets a question whose notice was withdrawn, so that it is asked if the sale returns.
    pub fn forget_question(&mut self) {
        self.summary.question = None;
    }

    /// Returns the id of the item whose price counts.
    pub fn item_id(&self) -> Option<&str> {
        self.summary.offer.as_ref().map(|offer| offer.item_id.as_str())
    }

    /// Follows the variant that a confirmed address names, unless the user's own choice holds.
    pub(super) fn adopt_variant_of_address(&mut self, check: &Check<'_>) {
        let Some(result) = check.result.check.as_ref().filter(|_| self.is_read_at_confirmed_address(check.result))
        else {
            return;
        };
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
    /// Returns the price and the titles of what the last check has found, if that may be the product on sale.
    fn possible_sale(&self) -> Option<(&Money, &BTreeSet<String>)> {
        let other = self.other.as_deref()?;
        Some((identity::possible_sale(self.identity.as_ref()?, other)?, &other.titles))
    }
}

impl ProductSummary {
    /// Returns whether the product remembers a question, open or not.
    pub fn has_question(&self) -> bool {
        self.question.is_some()
    }

    /// Returns whether the product's latest check has found what its question is about.
    pub fn has_open_question(&self) -> bool {
        self.question.is_some() && self.failing.as_ref().is_some_and(|failing| failing.awaits_answer)
    }
}
