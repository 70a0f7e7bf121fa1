//! Finds the shops whose round has ended, so that the alerts and questions of their tracked products need wait no longer.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::schedule::{
    SiteSchedule,
    round::{self, ResultTimes, RoundMember},
};
use symphony_prices_model::watchlist::TrackedSite;

use crate::changes::history;
use crate::prices::watchlist::run::Products;
use crate::prices::watchlist::same_product::{self, Questions};
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

const CHECKS: &str = "
    SELECT name, started_at_ms, result_started_at_ms, stored_at_ms FROM sites
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

#[derive(Deserialize)]
struct CheckRow {
    started_at_ms: i64,
    result_started_at_ms: Option<i64>,
    stored_at_ms: i64,
}

/// The rounds that have ended while an alert or a question has waited for them.
pub(crate) struct EndedRounds<'a> {
    shops: HashSet<&'a str>,
    /// The names of all products of these shops. A further check may have deferred an alert since the alerts were read.
    pub(crate) sites: Vec<&'a str>,
    /// Whether a question waits whose product has been removed. Only [`Self::send_questions`] drops it.
    pub(crate) has_obsolete_question: bool,
}

impl EndedRounds<'_> {
    /// Puts the questions of these shops into the outbox.
    pub(crate) async fn send_questions(&self, write: &mut Write, products: &Products<'_>) -> Result<(), DatabaseError> {
        // Checks hold this lock while they add questions.
        history::lock(write).await?;
        same_product::send_questions(write, products, &self.shops).await
    }
}

impl Store {
    /// Returns which of the awaited rounds have ended. `alerts` says since when alerts wait, by the names of their sites.
    pub(crate) async fn ended_rounds<'a>(
        &self,
        products: &Products<'a>,
        alerts: &BTreeMap<String, i64>,
        questions: &Questions,
    ) -> Result<EndedRounds<'a>, DatabaseError> {
        let mut shops = HashSet::new();
        let mut sites = Vec::new();
        for (shop, since_ms) in waiting_shops(products, alerts, questions) {
            let of_shop: Vec<&'a TrackedSite> =
                products.sites.values().filter(|site| site.shop == shop).map(|site| &**site).collect();
            if !self.round_goes_on(&of_shop, since_ms).await? {
                shops.insert(shop);
                sites.extend(of_shop.into_iter().map(|site| site.name.as_str()));
            }
        }

        let is_tracked = |id: &String| products.sites.values().any(|site| site.id == *id);
        let has_obsolete_question = !questions.keys().all(is_tracked);
        Ok(EndedRounds { shops, sites, has_obsolete_question })
    }

    /// Returns whether an alert that has waited since `since_ms` must go on waiting for the products of its shop.
    async fn round_goes_on(&self, of_shop: &[&TrackedSite], since_ms: i64) -> Result<bool, DatabaseError> {
        // A check ends in the schedule before its result is stored, so the results are read second.
        let ids: Vec<_> = of_shop.iter().map(|site| site.id.as_str()).collect();
        let schedules = self.schedules_of(&ids).await?;
        let names = value::keys(of_shop.iter().map(|site| &site.name))?;
        let checks: HashMap<String, CheckRow> = self.read(CHECKS, &[&names]).await?.by_key()?;

        let never_scheduled = SiteSchedule::default();
        let mut members = Vec::new();
        for site in of_shop {
            // Nobody waits for a product that is paused, or whose first check has not begun.
            let Some(check) = checks.get(&site.name).filter(|_| !site.is_paused) else { continue };
            let arrived_at_ms = check.stored_at_ms;
            members.push(RoundMember {
                schedule: schedules.get(&site.id).unwrap_or(&never_scheduled),
                wanted_at_ms: site.wanted_at_ms,
                started_at_ms: Some(check.started_at_ms),
                result: check.result_started_at_ms.map(|started_at_ms| ResultTimes { started_at_ms, arrived_at_ms }),
            });
        }
        Ok(round::goes_on(&members, since_ms, self.now_ms().await?))
    }
}

/// Returns the shops for whose round an alert or a question waits, each with the time at which the first began to wait.
fn waiting_shops<'a>(
    products: &Products<'a>,
    alerts: &BTreeMap<String, i64>,
    questions: &Questions,
) -> BTreeMap<&'a str, i64> {
    let alerts = alerts.iter().filter_map(|(name, since_ms)| Some((products.sites.get(name)?, *since_ms)));
    let questions = products.sites.values().filter_map(|site| Some((site, *questions.get(&site.id)?)));

    let mut shops = BTreeMap::new();
    for (site, since_ms) in alerts.chain(questions) {
        let earliest = shops.entry(site.shop.as_str()).or_insert(since_ms);
        *earliest = since_ms.min(*earliest);
    }
    shops
}
