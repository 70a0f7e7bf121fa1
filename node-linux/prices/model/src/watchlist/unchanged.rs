//! Recognises a check that changes nothing, without the product's history. Most checks are of that kind.

use serde::Deserialize;
use symphony_model::{item::Money, run::check::Expectation};

use super::{
    check_log::{Effect, LoggedCheck},
    facts::Check,
    history::History,
    product::{Product, ProductBaseline, ProductSummary},
    site::TrackedSite,
};

/// A stored product without its history. It cannot be saved.
#[derive(Clone, Debug, Deserialize)]
pub struct ProductHead {
    summary: ProductSummary,
    baseline: ProductBaseline,
}

impl ProductHead {
    /// Returns the id after which the next check needs the changes of its site.
    pub fn last_change_id(&self) -> i64 {
        self.baseline.last_change_id
    }

    /// Returns what the next check should find.
    pub fn expected(self, site: &TrackedSite) -> Expectation {
        self.with_history(History::default()).expected(site)
    }

    /// Returns whether a check certainly leaves the product as it is, and causes neither an alert nor a notice. `target`
    /// comes from the product's rule or watch.
    ///
    /// The check is tried on a copy whose history has only the present offer.
    pub fn is_unchanged_by(self, check: &Check<'_>, target: Option<&Money>) -> bool {
        if !check.changes.is_empty() || self.summary.failing.is_some() || !self.are_recent_prices_valid(check) {
            return false;
        }
        let mut before = self.with_history(History::default());
        let Some(offer) = before.offer_among(check.items) else { return false };
        let adopts_variant = before.variant_to_adopt(check.site, check.result, check.items).is_some();
        if adopts_variant || !before.items_to_retire(check.result).is_empty() {
            return false;
        }

        // The stand-in history begins with the summary's offer. That has the last known price, which a sold-out page may lack.
        let logged = LoggedCheck { last_change_id: before.last_change_id(), at_ms: 0, effect: Effect::Adds };
        before.history.apply(before.summary.offer.as_ref(), logged);
        before.history.apply(Some(&offer), logged);

        let mut after = before.clone();
        let alerts = after.check(check);
        let notice = after.currency_notice(target);
        after.summary.copy_figures_of_history(&before.summary);
        after == before && alerts.is_empty() && notice.is_none() && !after.may_affect_outages(&before.summary)
    }

    /// Returns whether the stored recent prices still hold at a check. They may not if the clock was set back.
    fn are_recent_prices_valid(&self, check: &Check<'_>) -> bool {
        let period = check.previous_at_ms.zip(self.summary.recent_until_ms);
        period.is_some_and(|(from_ms, until_ms)| (from_ms..=until_ms).contains(&check.started_at_ms))
    }

    fn with_history(self, history: History) -> Product {
        Product { own_title: None, summary: self.summary, history, baseline: self.baseline }
    }
}

impl From<Product> for ProductHead {
    fn from(Product { summary, baseline, .. }: Product) -> Self {
        Self { summary, baseline }
    }
}

impl ProductSummary {
    /// Copies the members that depend on the earlier steps of the history.
    fn copy_figures_of_history(&mut self, other: &Self) {
        self.old_price.clone_from(&other.old_price);
        self.changed_at_ms = other.changed_at_ms;
        self.lowest.clone_from(&other.lowest);
        self.is_price_ignored = other.is_price_ignored;
        self.recent.clone_from(&other.recent);
        self.recent_until_ms = other.recent_until_ms;
    }
}
