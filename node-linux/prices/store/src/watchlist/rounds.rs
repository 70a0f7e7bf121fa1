//! Finds the shops whose round has ended, so that the alerts and questions of their tracked products wait no longer.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    records::Token,
    schedule::{
        SiteSchedule,
        round::{self, ResultTimes, RoundMember},
    },
};
use symphony_prices_model::watchlist::TrackedSite;
use symphony_store::{Deferred, changes::history, deferred, query::value};

use crate::{
    PriceStore,
    watchlist::{
        run::Products,
        same_product::{self, Questions},
    },
};

/// The time of a shop's first round is a preference, whose name is this and the shop.
const FIRST_ROUND_PREFIX: &str = "first_round:";

const CHECKS: &str = "
    SELECT name, started_at_ms, result_started_at_ms, stored_at_ms FROM sites
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

#[derive(Deserialize)]
struct CheckRow {
    started_at_ms: i64,
    result_started_at_ms: Option<i64>,
    stored_at_ms: i64,
}

impl PriceStore<'_> {
    /// Returns whether a question waits for the round of its shop.
    pub async fn has_waiting_questions(self) -> Result<bool, DatabaseError> {
        Ok(!same_product::questions(&mut self.session().await?).await?.is_empty())
    }

    /// Ends the waits for the rounds that are over. Their `alerts` can then be bundled, and their questions become notices.
    ///
    /// A *question* asks whether a similar title at a lower price is the same product.
    pub async fn release_ended_rounds(
        self,
        token: &Token,
        alerts: &Deferred,
        products: &Products<'_>,
    ) -> Result<(), DatabaseError> {
        let questions = same_product::questions(&mut self.session().await?).await?;

        let mut shops = HashSet::new();
        let mut sites = Vec::new();
        for (shop, since_ms) in waiting_shops(products, alerts, &questions) {
            let of_shop: Vec<_> = products.sites.values().filter(|site| site.shop == shop).collect();
            if !self.round_goes_on(&of_shop, since_ms).await? {
                shops.insert(shop);
                // All its products are released, because a further check may have deferred an alert meanwhile.
                sites.extend(of_shop.into_iter().map(|site| site.name.as_str()));
            }
        }

        // The question about a removed product belongs to no round. It must be dropped even if no wait has ended.
        let is_tracked = |id: &String| products.sites.values().any(|site| site.id == *id);
        if sites.is_empty() && questions.keys().all(is_tracked) {
            return Ok(());
        }

        let mut write = self.write(token).await?;
        // Checks hold this lock while they add questions.
        history::lock(&mut write).await?;
        same_product::send_questions(&mut write, products, &shops).await?;
        deferred::release(&mut write, &sites).await?;
        write.commit().await
    }

    /// Returns the time from which the rounds of a shop count. For a new shop, that is `now_ms`.
    pub async fn first_round_at_ms(self, token: &Token, shop: &str, now_ms: i64) -> Result<i64, DatabaseError> {
        let name = format!("{FIRST_ROUND_PREFIX}{shop}");
        match self.preference(&name).await? {
            Some(at_ms) => Ok(at_ms),
            None => self.set_preference(token, &name, &now_ms).await.map(|()| now_ms),
        }
    }

    /// Returns whether an alert that has waited since `since_ms` must go on waiting for the products of its shop.
    async fn round_goes_on(self, of_shop: &[&TrackedSite], since_ms: i64) -> Result<bool, DatabaseError> {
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
fn waiting_shops<'a>(products: &Products<'a>, alerts: &Deferred, questions: &Questions) -> BTreeMap<&'a str, i64> {
    let alerts = alerts.iter().filter_map(|(name, since_ms)| Some((products.sites.get(name)?, *since_ms)));
    let questions = products.sites.values().filter_map(|site| Some((site, *questions.get(&site.id)?)));

    let mut shops = BTreeMap::new();
    for (site, since_ms) in alerts.chain(questions) {
        let earliest = shops.entry(site.shop.as_str()).or_insert(since_ms);
        *earliest = since_ms.min(*earliest);
    }
    shops
}
