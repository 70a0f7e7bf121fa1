//! Lets the alerts of a tracked product wait for the other checks of its shop, so that a sale is one message.

use std::{collections::HashMap, time::Duration};

use symphony_model::{schedule::SiteSchedule, watchlist::ProductRow};
use symphony_store::{DatabaseError, ProductSet, RunSummary, Store};
use tokio::time::Instant;

use crate::definitions::Defined;

/// Longest wait of an alert. At a public host's pace, that is enough for 1,800 products.
const WAIT_MAX: Duration = Duration::from_secs(30 * 60);

/// Longest wait for the next check of a round. It exceeds the time for which the schedule holds back unchanged results.
const PAUSE_MAX_MS: u64 = 180_000;

/// The shops whose alerts wait.
#[derive(Default)]
pub(super) struct Rounds(HashMap<String, Round>);

struct Round {
    /// Start of the first check that has raised an alert.
    start_ms: i64,
    waiting_since: Instant,
    /// The same time by the database's clock.
    waiting_since_ms: i64,
}

impl Round {
    /// Returns whether the shop has had no check for long, or has asked for a long pause.
    fn has_stalled<'a>(&self, schedules: impl Iterator<Item = &'a SiteSchedule>, now_ms: i64) -> bool {
        // Each check ends with a rest, which may be empty.
        let next_check_at_ms = schedules.map(|schedule| schedule.rest_until_ms).fold(self.waiting_since_ms, i64::max);
        next_check_at_ms.abs_diff(now_ms) > PAUSE_MAX_MS
    }
}

impl Rounds {
    /// Returns the summaries that need not wait. Closing a summary releases its alerts.
    pub(super) async fn ready(
        &mut self,
        database: &Store,
        defined: &Defined,
        summaries: Vec<RunSummary>,
    ) -> Result<Vec<RunSummary>, DatabaseError> {
        // A full batch that waits would hold up the summaries of all other sites.
        if RunSummary::fill_a_batch(&summaries)
            || summaries.iter().all(|summary| defined.product(&summary.site).is_none())
        {
            self.0.clear();
            return Ok(summaries);
        }
        let holding = database.sites_with_held_alerts().await?;
        let mut ready = Vec::new();
        let mut by_shop: HashMap<&str, Vec<_>> = HashMap::new();
        for summary in summaries {
            match defined.product(&summary.site) {
                Some(site) if holding.contains(&site.name) => by_shop.entry(&site.shop).or_default().push(summary),
                _ => ready.push(summary),
            }
        }

        self.0.retain(|shop, _| by_shop.contains_key(shop.as_str()));
        for (shop, summaries) in by_shop {
            if !self.goes_on(database, defined, shop, &summaries).await? {
                self.0.remove(shop);
                ready.extend(summaries);
            }
        }
        Ok(ready)
    }

    /// Returns whether more checks of a shop are about to follow those with these summaries.
    async fn goes_on(
        &mut self,
        database: &Store,
        defined: &Defined,
        shop: &str,
        summaries: &[RunSummary],
    ) -> Result<bool, DatabaseError> {
        // A check ends in the schedule before its result is stored, so the rows are read second.
        let ids: Vec<_> =
            defined.products.values().filter(|site| site.shop == shop).map(|site| site.id.as_str()).collect();
        let schedules = database.schedules_of(&ids).await?;
        let rows = database.product_rows(ProductSet::AtShop(shop)).await?;
        let now_ms = database.now_ms().await?;
        let (held, others): (Vec<_>, Vec<_>) =
            rows.iter().partition(|row| summaries.iter().any(|it| it.site == row.name));
        let start_ms = held.iter().filter_map(|row| row.last_check_at_ms).min().unwrap_or_default();
        let round = self.0.entry(shop.to_owned()).or_insert(Round {
            start_ms,
            waiting_since: Instant::now(),
            waiting_since_ms: now_ms,
        });

        let is_awaited = |row: &ProductRow| {
            let Some(site) = defined.product(&row.name).filter(|site| !site.is_paused) else { return false };
            schedules.get(&site.id).is_some_and(|schedule| row.is_awaited(site, schedule, round.start_ms..=now_ms))
        };
        if round.waiting_since.elapsed() >= WAIT_MAX || round.has_stalled(schedules.values(), now_ms) {
            return Ok(false);
        }
        if others.into_iter().any(is_awaited) {
            return Ok(true);
        }
        // A check may have ended since the summaries were read.
        let holding = database.sites_with_held_alerts().await?;
        Ok(rows.iter().filter(|row| holding.contains(&row.name)).count() > summaries.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alerts_wait_for_a_slow_round_but_not_for_one_that_stands_still() {
        let round = Round { start_ms: 0, waiting_since: Instant::now(), waiting_since_ms: 0 };
        let has_stalled = |rest_until_s: i64, now_s: i64| {
            let schedule = SiteSchedule { rest_until_ms: rest_until_s * 1000, ..SiteSchedule::default() };
            round.has_stalled([schedule].iter(), now_s * 1000)
        };
        assert!(!has_stalled(-86_400, 1), "the first check of the round is not stored yet");
        assert!(!has_stalled(620, 600), "Crawl-delay");
        assert!(has_stalled(3600, 1), "Retry-After");
        assert!(has_stalled(20, 600), "no scraper");
    }
}
