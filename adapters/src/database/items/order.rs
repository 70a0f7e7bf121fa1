//! Which of two states of an item is the later one.
//!
//! The time of scraping decides, because messages arrive out of order. But that time comes from the scraper's clock.
//! If it lies after the state's arrival at the database, it is certainly wrong, and the arrival counts instead.

use crate::item::Item;

/// Clocks that differ by less agree, in milliseconds.
const CLOCK_TOLERANCE_MS: i64 = 5_000;

/// Returns whether a state is later than one that came before it in the same batch.
pub(super) fn is_later(item: &Item, before: &Item, now_ms: i64) -> bool {
    let ahead = |item: &Item| item.scraped_at_ms.saturating_sub(now_ms);
    let is_from_better_clock = ahead(before) > CLOCK_TOLERANCE_MS && ahead(item) < ahead(before) / 2;
    item.scraped_at_ms >= before.scraped_at_ms || is_from_better_clock
}

/// Returns the condition that the row `excluded` is later than the row of `items`.
///
/// A stored state from the future yields to one that was scraped after its arrival. The exception is a state that is at
/// least half as far ahead: that is an earlier one from the same clock.
pub(super) fn is_later_than_stored() -> String {
    // Each time is halved before the subtraction, so that an extreme time in a message cannot overflow.
    format!(
        "(items.scraped_at_ms < excluded.scraped_at_ms \
         OR (items.scraped_at_ms > items.stored_at_ms + {CLOCK_TOLERANCE_MS} \
         AND excluded.scraped_at_ms >= items.stored_at_ms - {CLOCK_TOLERANCE_MS} \
         AND excluded.scraped_at_ms < excluded.stored_at_ms + (items.scraped_at_ms / 2 - items.stored_at_ms / 2)))"
    )
}

/// Logs the item of a batch that is furthest in the future, if any is.
pub(super) fn warn_of_future<'a>(items: impl Iterator<Item = &'a Item>, now_ms: i64) {
    let Some(Item { id, site, scraped_at_ms, .. }) = items.max_by_key(|item| item.scraped_at_ms) else { return };
    let ahead_ms = scraped_at_ms.saturating_sub(now_ms);
    if ahead_ms > CLOCK_TOLERANCE_MS {
        let message = "an item was scraped in the future: set the clocks of its scraper and of the database";
        tracing::warn!(site, item = id, ahead_s = ahead_ms / 1000, "{message}");
    }
}
