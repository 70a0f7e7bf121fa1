//! Decides how long a shop is believed when it says that a page has not changed, by a 304 or by `lastmod`.
//!
//! Many shops take both from the last edit of a product's text, so a sale changes neither.
//!
//! If a page has changed in spite of its `lastmod`, later runs request every page. If it has changed in spite of its
//! validators, later runs of all sites of that shop send none. A run that a user has asked for fetches every page in
//! full.
//!
//! Two times limit the trust in a cached page:
//!
//! - An unchanged `lastmod` spares the request for 10 minutes to a day after the page's last response.
//! - The time since the page's last full fetch is divided into *periods*, and the first run in each new period fetches the
//!   page without validators. A period is 12 hours for a page that the user has named, and one to three days for others. So
//!   a start page that was cached at 8:00 is fetched in full by the first run from 20:00 on.

use std::sync::atomic::{AtomicBool, Ordering};

use super::frontier::{Target, Via};
use crate::{
    extract::content::PageContent,
    hash::ValuesHash,
    page::Validators,
    state::{page_cache::CachedPage, routes::Distrust},
};

const MINUTE_MS: i64 = 60_000;

/// Shortest and longest time for which an unchanged `lastmod` replaces a request, in minutes. Each page has a time of
/// its own in between, so that some pages soon show whether the sitemap can be trusted.
const LASTMOD_MINUTES_MIN: u32 = 10;
const LASTMOD_MINUTES_MAX: u32 = 24 * 60;

/// The first run in each period of this length fetches a page that the user has named without validators. With half a
/// day, no interval below a day leaves more than a day between two such requests.
const NAMED_PERIOD_MINUTES: u32 = 12 * 60;

/// The shortest and longest period of a page that the user has not named. Each page has its own in between.
const PERIOD_MINUTES_MIN: u32 = 24 * 60;
const PERIOD_MINUTES_MAX: u32 = 3 * 24 * 60;

/// The trust of one run in its cached pages. Times are in milliseconds since the Unix epoch.
#[derive(Default)]
pub(crate) struct Freshness {
    times: RunTimes,
    has_stale_sitemap: AtomicBool,
    has_stale_validators: AtomicBool,
}

/// When a run takes place.
#[derive(Clone, Copy, Default)]
pub(crate) struct RunTimes {
    pub(crate) now_ms: i64,
    /// The start of the previous run, if that has read every page with this cache. It tells in which period each page was
    /// last requested, so that the cache need not record every request.
    pub(crate) previous_start_ms: Option<i64>,
    /// When a run was last asked for, as by "Check now"; none without a leader.
    pub(crate) wanted_at_ms: Option<i64>,
}

impl Freshness {
    pub(crate) fn new(times: RunTimes, distrust: Distrust) -> Self {
        Self { times, has_stale_sitemap: distrust.sitemap.into(), has_stale_validators: distrust.validators.into() }
    }

    /// Returns what this run or an earlier one has found wrong.
    pub(crate) fn distrust(&self) -> Distrust {
        Distrust {
            sitemap: self.has_stale_sitemap.load(Ordering::Relaxed),
            validators: self.has_stale_validators.load(Ordering::Relaxed),
        }
    }

    pub(super) fn wanted_at_ms(&self) -> Option<i64> {
        self.times.wanted_at_ms
    }

    /// Returns whether a page must be fetched in full. It `is_named` if it is a start page or a variant of one.
    pub(super) fn has_expired(&self, target: &Target, page: &CachedPage, is_named: bool) -> bool {
        let RunTimes { now_ms, previous_start_ms, wanted_at_ms } = self.times;
        let is_asked_for = wanted_at_ms.is_some_and(|at_ms| page.wanted_at_ms != Some(at_ms));

        let own_minutes = PERIOD_MINUTES_MIN + target.page_id.jitter(PERIOD_MINUTES_MAX - PERIOD_MINUTES_MIN);
        let period_ms = i64::from(if is_named { NAMED_PERIOD_MINUTES } else { own_minutes }) * MINUTE_MS;
        let period = |at_ms: i64| at_ms.saturating_sub(page.fetched_at_ms).div_euclid(period_ms);
        let last_period = previous_start_ms.map_or(0, period).max(0);

        is_asked_for || period(now_ms) != last_period || self.distrust().validators
    }

    /// Returns whether the sitemap replaces the request for a page that has not expired.
    pub(super) fn spares_request(&self, target: &Target, page: &CachedPage) -> bool {
        let minutes = LASTMOD_MINUTES_MIN + target.page_id.jitter(LASTMOD_MINUTES_MAX - LASTMOD_MINUTES_MIN);
        let age_ms = self.times.now_ms.saturating_sub(page.answered_at_ms());
        let is_recent = (0..i64::from(minutes) * MINUTE_MS).contains(&age_ms);
        is_recent && is_unchanged_by_sitemap(target, page) && !self.distrust().sitemap
    }

    /// Notes whether a page has changed although its `lastmod` or its validators have not. `validators` are those of the
    /// response, and are given only if the request had none.
    pub(super) fn audit(
        &self,
        target: &Target,
        before: &CachedPage,
        content: &PageContent,
        validators: Option<&Validators>,
    ) {
        if values(&before.content).eq(values(content)) {
            return;
        }
        if is_unchanged_by_sitemap(target, before) {
            self.has_stale_sitemap.store(true, Ordering::Relaxed);
        }
        if validators.is_some_and(|validators| validators.matches(&before.validators)) {
            self.has_stale_validators.store(true, Ordering::Relaxed);
        }
    }
}

/// Returns the `lastmod` that a sitemap gives for a page.
pub(super) fn sitemap_time_ms(target: &Target) -> Option<i64> {
    if let Via::Sitemap(at_ms) = target.via { at_ms } else { None }
}

/// Returns whether the sitemap says that the page has not changed since it has last answered.
fn is_unchanged_by_sitemap(target: &Target, page: &CachedPage) -> bool {
    sitemap_time_ms(target).is_some_and(|at_ms| page.modified_at_ms == Some(at_ms) && at_ms <= page.answered_at_ms())
}

fn values(content: &PageContent) -> impl Iterator<Item = ValuesHash> {
    content.items.iter().map(|found| ValuesHash::from_item(&found.item))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: i64 = 60 * MINUTE_MS;

    fn has_expired(times: RunTimes, page: &CachedPage, is_named: bool) -> bool {
        let target = Target::new("http://h.example/a".parse().unwrap(), Via::Link);
        Freshness::new(times, Distrust::default()).has_expired(&target, page, is_named)
    }

    #[test]
    fn a_named_page_is_fetched_in_full_every_day_at_any_interval_although_nothing_is_written() {
        for hours in 1..=24 {
            let mut fetched_at_ms = 0;
            let mut fetches = 0;
            for now_ms in (1..=240 / hours).map(|run| run * hours * HOUR_MS) {
                assert!(now_ms - fetched_at_ms <= 24 * HOUR_MS, "every {hours} h");
                let times = RunTimes { now_ms, previous_start_ms: Some(now_ms - hours * HOUR_MS), wanted_at_ms: None };
                if has_expired(times, &CachedPage::default(), true) {
                    fetched_at_ms = now_ms;
                    fetches += 1;
                }
            }
            assert!(fetches <= 20, "every {hours} h: {fetches} in ten days");
        }
    }

    #[test]
    fn a_page_of_a_shop_expires_within_three_days_and_when_the_clock_is_set_back() {
        let after = |hours| RunTimes { now_ms: hours * HOUR_MS, ..RunTimes::default() };
        let expired = [-1, 0, 23, 72].map(|hours| has_expired(after(hours), &CachedPage::default(), false));
        assert_eq!(expired, [true, false, false, true]);
    }

    #[test]
    fn a_page_expires_when_somebody_asks_for_a_run() {
        let page = CachedPage { wanted_at_ms: Some(7), ..CachedPage::default() };
        let asked = |wanted_at_ms| has_expired(RunTimes { wanted_at_ms, ..RunTimes::default() }, &page, false);
        assert_eq!([Some(7), Some(8), None].map(asked), [false, true, false]);
    }
}
