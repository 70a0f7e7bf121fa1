//! Applies a check to a tracked product.
//!
//! This happens when the run has ended, because only then all variants have their new prices.

use symphony_model::{
    alert::Limit,
    run::{
        RunResult,
        check::{Failure, ProblemCause},
    },
    update::Raised,
};

use super::{
    check_log::{Effect, LoggedCheck},
    facts::Check,
    failing::{FailedCheck, Failing},
    offer::ProductOffer,
    product::Product,
    site::TrackedSite,
};

impl Product {
    /// Returns whether the result of a run confirms that the product's page is missing. Its items are gone then.
    pub fn is_confirmed_missing_by(&self, site: &TrackedSite, started_at_ms: i64, result: &RunResult) -> bool {
        let next = result.check_failure().map(|failure| FailedCheck::new(failure, site, started_at_ms, result));
        self.summary.failing.as_ref().zip(next).is_some_and(|(failing, next)| failing.is_missing_again(&next))
    }

    /// Applies a check, and the lost ones before it. Returns their alerts, the oldest first.
    pub fn check(&mut self, check: &Check<'_>) -> Vec<Raised> {
        self.note_interval_and_target(check);
        self.baseline.other = check.result.check.as_ref().and_then(|result| result.other.clone());
        match check.result.check_failure() {
            Some(failure) => self.check_unread_page(failure, check),
            None if check.items.is_empty() => self.check_unread_page(ProblemCause::NoItem.into(), check),
            None => self.check_page(check),
        }
    }

    /// Applies a check that has read the page. It still fails if the page has no offer to trust.
    fn check_page(&mut self, check: &Check<'_>) -> Vec<Raised> {
        // These two compare with the settings of the last good check, so they come before `recognise` replaces those.
        let has_same_settings = check.settings() == self.baseline.settings;
        let effect = self.effect_of_settings(check);

        self.recognise(check);
        self.follow_renumbered_variant(check);
        self.adopt_variant_of_address(check);

        // If this check corrects the price, the lost checks before it may have misread theirs too, and are skipped.
        let mut alerts = if effect == Effect::Adds { self.catch_up(check) } else { Vec::new() };
        alerts.extend(match self.trusted_offer(check, has_same_settings) {
            Ok(offer) => self.succeed(offer, effect, check),
            Err(failure) => self.fail(failure, check),
        });

        // The move to the confirmed address is complete.
        if self.is_read_at_confirmed_address(check.result) {
            self.baseline.confirmed_address = None;
        }
        alerts
    }

    /// Applies a check that has not read the product.
    fn check_unread_page(&mut self, failure: Failure, check: &Check<'_>) -> Vec<Raised> {
        let mut alerts = Vec::new();
        if self.is_verified_by(check) {
            self.follow_renumbered_variant(check);
            alerts = self.catch_up(check);
        }
        alerts.extend(self.fail(failure, check));
        alerts
    }

    fn succeed(&mut self, offer: ProductOffer, effect: Effect, check: &Check<'_>) -> Vec<Raised> {
        let alerts = self.conclude(Some(&offer), effect, check);
        self.note_seen_time(check);
        self.summary.failing = None;
        self.summarize(offer, check.items);
        alerts
    }

    /// Moves the recent prices on to a good check.
    fn note_seen_time(&mut self, check: &Check<'_>) {
        let last_good_at_ms = self.summary.last_good_at_ms(check.previous_at_ms);
        if let Some((last_at_ms, every_ms)) = last_good_at_ms.zip(self.summary.every_ms) {
            self.history.note_check(last_at_ms, check.started_at_ms, every_ms);
        }
        self.summary.recent = self.history.recent(check.started_at_ms);
        self.summary.recent_until_ms = Some(self.history.recent_until_ms(check.started_at_ms));
    }

    /// Adds a check to the series of failed ones. Returns the alert if the product is gone with that.
    fn fail(&mut self, failure: Failure, check: &Check<'_>) -> Vec<Raised> {
        let failed = FailedCheck::new(failure, check.site, check.started_at_ms, check.result);
        let failing = match self.summary.failing.take() {
            Some(failing) => failing.followed_by(failed),
            None => Failing::new(failed, check.previous_at_ms),
        };
        let failing = self.summary.failing.insert(failing);
        if failing.is_gone && self.summary.offer.is_some() {
            // The alert takes the place of the notices about an outage.
            failing.leave_outage();
            return self.conclude(None, Effect::Adds, check);
        }

        // The changes so far are logged only if they are certainly this product's. Otherwise a later check decides about them.
        if self.is_verified_by(check) {
            let logged = self.log_entry(Effect::Nothing, check);
            self.record(None, logged);
        }
        Vec::new()
    }

    /// Ends the history with what a check has found, and returns the alerts. Without an offer, the product is gone.
    fn conclude(&mut self, offer: Option<&ProductOffer>, effect: Effect, check: &Check<'_>) -> Vec<Raised> {
        let logged = self.log_entry(effect, check);
        self.baseline.last_change_id = logged.last_change_id;
        self.advance(offer, logged, check)
    }

    fn log_entry(&mut self, effect: Effect, check: &Check<'_>) -> LoggedCheck {
        let last_change_id = check.changes.last().map_or(self.log().end(), |change| change.id);
        LoggedCheck { last_change_id, at_ms: check.result.finished_at_ms, effect }
    }

    fn note_interval_and_target(&mut self, check: &Check<'_>) {
        self.summary.every_ms = check.result.interval_ms();

        let target = check.rule.and_then(|rule| rule.money.target.as_ref()).map(Limit::price);
        if target != self.baseline.target {
            // The price that was told may have been a deal only by the old target.
            if self.baseline.target.is_some() {
                self.baseline.told_deal = None;
            }
            self.baseline.target = target;
            self.baseline.is_currency_reported = false;
            self.history.restart_target();
        }
    }

    fn effect_of_settings(&self, check: &Check<'_>) -> Effect {
        if check.settings().is_some_and(|settings| self.is_corrected_by(settings)) {
            Effect::Corrects
        } else {
            Effect::Adds
        }
    }
}
