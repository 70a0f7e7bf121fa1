//! Decides when a check fetches the picture of a tracked product.
//!
//! A picture is fetched when its URL is new; a different query does not count. After each of the first five failures,
//! the next attempt waits for 20 hours, and after later ones for 7 days. So a daily check tries a broken picture on six
//! days in a row, and then about once a week.

use serde::{Deserialize, Serialize};
use symphony_model::{run::check::Expectation, text::fnv};

use super::product::Product;

/// The wait after each of the first `FIRST_FAILURES` failures. It is below a day, so that the next daily check makes
/// the attempt.
const FIRST_WAIT_MS: i64 = 20 * 3600 * 1000;
const FIRST_FAILURES: u32 = 5;

/// The wait for a picture that keeps failing. Each attempt costs a write, and some pictures never come.
const PICTURE_WAIT_MAX_MS: i64 = 7 * 24 * 3600 * 1000;

/// The next attempt at a picture that has failed.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct PictureRetry {
    failures: u32,
    at_ms: i64,
}

impl Product {
    /// Notes where the picture was sought, and whether it is stored.
    pub fn note_picture(&mut self, source: &str, is_stored: bool, now_ms: i64) {
        let is_same = self.baseline.picture_source.as_deref().is_some_and(|before| is_same_picture(before, source));
        let before = self.baseline.picture_retry.take().filter(|_| is_same);
        self.baseline.picture_source = Some(source.to_owned());
        if is_stored {
            self.summary.picture = Some(fnv(source.as_bytes()) as u32);
            return;
        }

        let failures = before.map_or(1, |retry| retry.failures.saturating_add(1));
        let wait_ms = if failures <= FIRST_FAILURES { FIRST_WAIT_MS } else { PICTURE_WAIT_MAX_MS };
        self.baseline.picture_retry = Some(PictureRetry { failures, at_ms: now_ms.saturating_add(wait_ms) });
    }

    /// Returns when a picture that has failed is tried again. Releases up to 0.2.2 have noted no time, so a product
    /// with neither a picture nor a time gets 0, which is due at once.
    pub(super) fn picture_retry_at_ms(&self) -> Option<i64> {
        self.baseline.picture_retry.map(|retry| retry.at_ms).or(self.summary.picture.is_none().then_some(0))
    }
}

/// Returns whether a check should fetch the picture at `url`.
pub fn wants_picture(expected: &Expectation, url: &str, now_ms: i64) -> bool {
    let is_known = expected.picture_source.as_deref().is_some_and(|known| is_same_picture(known, url));
    // A time beyond the longest wait comes from a clock that was ahead.
    let is_due = |at_ms: i64| !(1..=PICTURE_WAIT_MAX_MS).contains(&at_ms.saturating_sub(now_ms));
    !is_known || expected.picture_retry_at_ms.is_some_and(is_due)
}

/// Compares two URLs without their queries, which shops vary.
fn is_same_picture(one: &str, other: &str) -> bool {
    one.split('?').next() == other.split('?').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: i64 = 24 * 3600 * 1000;

    fn wants(product: &Product, url: &str, now_ms: i64) -> bool {
        let picture_source = product.baseline.picture_source.clone();
        let picture_retry_at_ms = product.picture_retry_at_ms();
        wants_picture(&Expectation { picture_source, picture_retry_at_ms, ..Expectation::default() }, url, now_ms)
    }

    #[test]
    fn a_picture_that_fails_is_tried_daily_and_then_weekly() {
        let mut product = Product::default();
        let mut days = Vec::new();
        for now_ms in (0..40).map(|half_days| half_days * DAY_MS / 2) {
            if wants(&product, "/a.png", now_ms) {
                product.note_picture("/a.png", false, now_ms);
                days.push(now_ms / DAY_MS);
            }
        }
        assert_eq!(days, [0, 1, 2, 3, 4, 5, 12, 19]);
    }

    #[test]
    fn a_stored_picture_is_replaced_only_by_another_one_even_if_that_fails_first() {
        let mut product = Product::default();
        product.note_picture("/a.png?v=1", true, 0);
        assert_eq!(["/a.png?v=2", "/b.png"].map(|url| wants(&product, url, 99 * DAY_MS)), [false, true]);
        product.note_picture("/b.png", false, 0);
        assert_eq!([0, DAY_MS].map(|now_ms| wants(&product, "/b.png", now_ms)), [false, true]);
    }

    #[test]
    fn a_picture_that_has_failed_under_an_earlier_release_is_tried_at_once() {
        let baseline = serde_json::from_str(r#"{"picture_source": "/a.png"}"#).unwrap();
        assert!(wants(&Product { baseline, ..Product::default() }, "/a.png", 99 * DAY_MS));
    }
}
