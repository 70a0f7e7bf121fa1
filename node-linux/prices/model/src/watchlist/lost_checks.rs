//! Catches up with the checks whose changes were stored, but whose results were lost.

use std::collections::HashSet;

use symphony_model::{
    change::{Change, ChangeKind},
    update::Raised,
};

use super::{
    check_log::{LoggedCheck, split_after, split_into_checks},
    facts::Check,
    offer::ProductOffer,
    product::Product,
};

impl Product {
    /// Adds the offers of the lost checks before this one to the history, and returns their alerts.
    pub(super) fn catch_up(&mut self, check: &Check<'_>) -> Vec<Raised> {
        // The log lacks the changes of the lost checks, and after them those of this check.
        let (_, open) = split_after(check.changes, self.log().end());
        let (lost, own) = open.split_at(count_lost(open, check.started_at_ms));
        let mut offers = self.offers_before(open, check.items);
        let mut alerts = Vec::new();

        let mut checks = split_into_checks(lost).peekable();
        while let Some(changes @ [.., last]) = checks.next() {
            offers.apply(changes);
            let offer = self.offer_at(&offers, last.id);
            let next = checks.peek().copied().unwrap_or(own);
            if is_cut_short(changes, next, offer.as_ref())
                || offer.as_ref().is_some_and(|offer| self.is_doubtful(offer, last.id, check))
            {
                continue;
            }

            let effect = self.effect_without_result(changes, offer.as_ref());
            let logged = LoggedCheck { last_change_id: last.id, at_ms: last.at_ms, effect };
            alerts.extend(self.advance(offer.as_ref(), logged, check));
            if let Some(offer) = offer {
                self.summarize(offer, &[]);
            }
        }
        alerts
    }

    /// Returns whether the offer at a change cannot be trusted without the result of its check, which is lost.
    fn is_doubtful(&self, offer: &ProductOffer, change_id: i64, check: &Check<'_>) -> bool {
        let (so_far, later) = split_after(check.changes, change_id);
        let is_own = |change: &&Change| change.item_id == offer.item_id;
        let has_doubt = so_far.iter().rfind(is_own).is_some_and(|change| change.values.doubts.contains_key("price"));
        let may_have_lost_pick = check.site.is_picked && has_doubt && !self.summary.is_price_doubted;
        // An item that is retired later may be a predecessor, or the user has removed the product meanwhile.
        let is_retired =
            later.iter().filter(is_own).any(|change| change.kind == ChangeKind::Gone && change.values.retired);
        offer.lacks_price() || may_have_lost_pick || is_retired
    }
}

/// Returns how many of the first changes are older than the check that has started at this time.
fn count_lost(changes: &[Change], started_at_ms: i64) -> usize {
    let by_time = changes.iter().take_while(|change| change.at_ms < started_at_ms).count();
    // Times mislead if the clock was set back. But a check changes each item once, so a change of an item that changes
    // again later is from a lost check, and so are all changes before it.
    let mut changed = HashSet::new();
    let by_items = changes.iter().rposition(|change| !changed.insert(&change.item_id)).map_or(0, |place| place + 1);
    by_time.max(by_items)
}

/// Returns whether a check may have ended before all its variants were stored, so that the `next` changes complete it.
fn is_cut_short(changes: &[Change], next: &[Change], offer: Option<&ProductOffer>) -> bool {
    let has_offer =
        |changes: &[Change]| offer.is_some_and(|offer| changes.iter().any(|it| it.item_id == offer.item_id));
    // When all prices rise, a variant that was not stored yet looks like the cheapest.
    let is_offer_outdated = !has_offer(changes) && has_offer(next);
    let are_one_check = !next.is_empty() && split_into_checks(&[changes, next].concat()).count() == 1;
    is_offer_outdated || are_one_check
}
