//! Releases the alerts and questions that wait: for the round of their shop, or for the end of their site's first run.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::Deserialize;
use symphony_model::{
    records::Token,
    schedule::{
        SiteSchedule,
        round::{self, ResultTimes, RoundMember},
    },
    watchlist::TrackedSite,
};
use symphony_protocols::sql::DatabaseError;

use crate::changes::history;
use crate::query::value;
use crate::sites::runs;
use crate::store::Store;
use crate::watchlist::run::Products;
use crate::watchlist::same_product::{self, Questions};

/// An alert is due at once, unless it is for a digest.
const HELD: &str =
    "SELECT held_for AS site, MIN(due_at_ms) AS since_ms FROM alerts WHERE held_for > '' GROUP BY held_for";

const CHECKS: &str = "
    SELECT name, started_at_ms, result_started_at_ms, stored_at_ms FROM sites
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const RELEASE: &str = "
    UPDATE alerts SET held_for = '' WHERE held_for = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// The alerts and questions that wait.
pub struct Held {
    alerts: Vec<HeldAlerts>,
    questions: Questions,
}

#[derive(Deserialize)]
struct HeldAlerts {
    site: String,
    since_ms: i64,
}

#[derive(Deserialize)]
struct CheckRow {
    started_at_ms: i64,
    result_started_at_ms: Option<i64>,
    stored_at_ms: i64,
}

impl Held {
    /// Returns whether nothing waits.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.alerts.is_empty() && self.questions.is_empty()
    }

    /// Returns since when each shop has something waiting.
    fn by_shop<'a>(&self, products: &Products<'a>) -> BTreeMap<&'a str, i64> {
        let alerts = self.alerts.iter().filter_map(|held| Some((products.sites.get(&held.site)?, held.since_ms)));
        let questions = products.sites.values().filter_map(|site| Some((site, *self.questions.get(&site.id)?)));

        let mut shops = BTreeMap::new();
        for (site, since_ms) in alerts.chain(questions) {
            let earliest = shops.entry(site.shop.as_str()).or_insert(since_ms);
            *earliest = since_ms.min(*earliest);
        }
        shops
    }
}

impl Store {
    /// Returns the alerts and questions that wait.
    pub async fn held(&self) -> Result<Held, DatabaseError> {
        let mut session = self.session().await?;
        let alerts = session.run(HELD, &[]).await?.all()?;
        Ok(Held { alerts, questions: same_product::questions(&mut session).await? })
    }

    /// Releases what need not wait any longer. The alerts become due, and the questions become notices in the outbox.
    pub async fn release(&self, token: &Token, held: &Held, products: &Products<'_>) -> Result<(), DatabaseError> {
        let mut sites = self.sites_after_first_run(held, products).await?;
        let mut ended_shops = HashSet::new();
        for (shop, since_ms) in held.by_shop(products) {
            let of_shop: Vec<_> =
                products.sites.values().filter(|site| site.shop == shop).map(|site| &**site).collect();
            if !self.round_goes_on(&of_shop, since_ms).await? {
                ended_shops.insert(shop);
                // All of them, because a check may have added an alert since `held` was read.
                sites.extend(of_shop.iter().map(|site| site.name.as_str()));
            }
        }
        let is_defined = |id: &String| products.sites.values().any(|site| site.id == *id);
        if sites.is_empty() && held.questions.keys().all(is_defined) {
            return Ok(());
        }

        let mut write = self.write(token).await?;
        // Checks hold this lock while they add questions.
        history::lock(&mut write).await?;
        same_product::send_questions(&mut write, products, &ended_shops).await?;
        write.finish(RELEASE, &[&value::keys(sites.iter())?]).await.map(drop)
    }

    /// Returns the sites with held alerts that are no tracked products, and have no first run in progress.
    async fn sites_after_first_run<'a>(
        &self,
        held: &'a Held,
        products: &Products<'_>,
    ) -> Result<Vec<&'a str>, DatabaseError> {
        let mut sites: Vec<_> = held.alerts.iter().map(|held| held.site.as_str()).collect();
        sites.retain(|site| !products.sites.contains_key(*site));
        if !sites.is_empty() {
            let runs = runs::read_many(&mut self.session().await?, &sites).await?;
            sites.retain(|site| runs.get(*site).is_none_or(|runs| !runs.has_first_run()));
        }
        Ok(sites)
    }

    async fn round_goes_on(&self, of_shop: &[&TrackedSite], since_ms: i64) -> Result<bool, DatabaseError> {
        // A check ends in the schedule before its result is stored, so the results are read second.
        let ids: Vec<_> = of_shop.iter().map(|site| site.id.as_str()).collect();
        let schedules = self.schedules_of(&ids).await?;
        let names = value::keys(of_shop.iter().map(|site| &site.name))?;
        let checks: HashMap<String, CheckRow> = self.read(CHECKS, &[&names]).await?.by_key()?;

        let never_scheduled = SiteSchedule::default();
        let member = |site: &&TrackedSite| {
            let &CheckRow { started_at_ms, result_started_at_ms, stored_at_ms } = checks.get(&site.name)?;
            Some(RoundMember {
                schedule: schedules.get(&site.id).unwrap_or(&never_scheduled),
                wanted_at_ms: site.wanted_at_ms,
                started_at_ms: Some(started_at_ms),
                result: result_started_at_ms
                    .map(|started_at_ms| ResultTimes { started_at_ms, arrived_at_ms: stored_at_ms }),
            })
        };
        let members: Vec<_> = of_shop.iter().filter(|site| !site.is_paused).filter_map(member).collect();
        Ok(round::goes_on(&members, since_ms, self.now_ms().await?))
    }
}
