//! The shop's time. Prices change in periods; stock and range change in seasons, which are whole periods.

use std::time::Duration;

use time::OffsetDateTime;

use crate::{
    catalogue::Product,
    period::{Period, Season},
    price, supply,
};

/// Shortest season. A product stays away for long enough that a scraper notices, even if prices change much faster.
const SEASON_MIN: Duration = Duration::from_secs(20);

/// The time that a page shows.
#[derive(Clone, Copy)]
pub(crate) struct Moment {
    pub(crate) period: Period,
    pub(crate) season: Season,
}

/// Converts between time and periods.
pub(crate) struct Clock {
    opened_at: OffsetDateTime,
    every: Duration,
    /// Periods in a season.
    season_len: u64,
}

impl Clock {
    /// Counts from the full second, so that dates in headers and in the sitemap are exact without a fraction.
    pub(crate) fn start(now: OffsetDateTime, every: Duration) -> Self {
        let opened_at = now.replace_nanosecond(0).unwrap_or(now);
        let every = every.max(Duration::from_millis(1));
        let season_len = u64::try_from(SEASON_MIN.as_millis().div_ceil(every.as_millis())).unwrap_or(1);
        Self { opened_at, every, season_len }
    }

    pub(crate) fn opened_at(&self) -> OffsetDateTime {
        self.opened_at
    }

    pub(crate) fn now(&self) -> Moment {
        let age = Duration::try_from(OffsetDateTime::now_utc() - self.opened_at).unwrap_or_default();
        let period = Period::try_from(age.as_millis() / self.every.as_millis()).unwrap_or(Period::MAX);
        Moment { period, season: period / self.season_len }
    }

    /// Returns when the price or the supply of one of these products last changed.
    pub(crate) fn changed_at<'a>(
        &self,
        products: impl IntoIterator<Item = Product<'a>>,
        now: Moment,
    ) -> OffsetDateTime {
        let mut period = 0;
        for product in products {
            let supplied = supply::last_change(product, now.season) * self.season_len;
            period = period.max(price::last_change(product, now.period)).max(supplied);
            // No product can have changed later than now, so the rest need not be looked at. About one product in thirty
            // changes in each period, so the loop ends early even for a long list.
            if period == now.period {
                break;
            }
        }
        let age = u32::try_from(period).ok().and_then(|period| self.every.checked_mul(period)).unwrap_or_default();
        self.opened_at.checked_add(age.try_into().unwrap_or_default()).unwrap_or(self.opened_at)
    }
}
