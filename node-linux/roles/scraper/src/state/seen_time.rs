//! Rounds the journal's time of the last sighting down by up to a day, so that most runs that find nothing new leave the
//! journal as it is.

use super::ledger::Ledger;
use crate::hash::Hash128;

const ERROR_MAX_MS: i64 = 24 * 3600 * 1000;

/// Gives the items of the previous run the latest time at which it may have seen them. An earlier one would shorten the
/// doubt that keeps a missing item from counting as gone.
pub(crate) fn undo_rounding(ledger: &mut Ledger, now_ms: i64) {
    let stored_ms = ledger.present().map(|(_, published)| published.seen_at_ms).max();
    for published in ledger.published.values_mut().filter(|it| !it.gone && Some(it.seen_at_ms) == stored_ms) {
        published.seen_at_ms = published.seen_at_ms.saturating_add(ERROR_MAX_MS).min(now_ms);
    }
    ledger.rounded_seen_at_ms = stored_ms;
}

/// Returns the time for the items of a run that ends at `now_ms`. It is exact while an item is missing.
pub(crate) fn rounded(ledger: &Ledger, is_seen: impl Fn(Hash128) -> bool, now_ms: i64) -> i64 {
    let recent = ledger.rounded_seen_at_ms.filter(|at_ms| (0..ERROR_MAX_MS).contains(&now_ms.saturating_sub(*at_ms)));
    recent.filter(|_| ledger.present().all(|(id, _)| is_seen(*id))).unwrap_or(now_ms)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::ledger::tests::{item, publication};

    #[test]
    fn the_time_stays_for_a_day_but_a_missing_item_never_looks_older_than_it_is() {
        let mut ledger = Ledger::default();
        let id = publication(&mut ledger, item("a", "1", 1000)).id();
        undo_rounding(&mut ledger, 4000);
        publication(&mut ledger, item("b", "1", 4500));
        assert_eq!(ledger.published[&id].seen_at_ms, 4000);
        assert_eq!(rounded(&ledger, |other| other != id, 5000), 5000);

        let times =
            [5000, 999 + ERROR_MAX_MS, 1000 + ERROR_MAX_MS, 999].map(|now_ms| rounded(&ledger, |_| true, now_ms));
        assert_eq!(times, [1000, 1000, 1000 + ERROR_MAX_MS, 999]);
    }
}
