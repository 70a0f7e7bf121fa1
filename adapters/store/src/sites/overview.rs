//! Lists the sites.

use std::collections::BTreeMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    listing::SiteState,
    run::{RunResult, SiteRuns},
};

use crate::lists::findings;
use crate::store::Store;

/// Returns the names of the sites that have items. The recursion jumps along the index instead of reading all items.
const ALL_WITH_ITEMS: &str = "
    WITH RECURSIVE names (site) AS (
        SELECT MIN(site) FROM items
        UNION ALL SELECT (SELECT MIN(items.site) FROM items WHERE items.site > names.site) FROM names
        WHERE names.site IS NOT NULL)
    SELECT site FROM names WHERE site IS NOT NULL ORDER BY site";

#[derive(Deserialize)]
struct SiteRow {
    name: String,
    started_at_ms: i64,
    result_started_at_ms: Option<i64>,
    result: Option<RunResult>,
}

impl Store {
    /// Returns the names of all sites that have items, in alphabetical order.
    pub async fn sites_with_items(&self) -> Result<Vec<String>, DatabaseError> {
        self.read(ALL_WITH_ITEMS, &[]).await?.column()
    }

    /// Returns whether any item that is not gone has a price.
    pub async fn has_prices(&self) -> Result<bool, DatabaseError> {
        let select = "
            SELECT 1 FROM items WHERE gone_at_ms IS NULL AND price_micros IS NOT NULL
            ORDER BY site, price_currency, price_micros LIMIT 1";
        Ok(!self.read(select, &[]).await?.is_empty())
    }

    /// Returns all sites that have items or runs, by name.
    pub async fn site_states(&self) -> Result<Vec<SiteState>, DatabaseError> {
        let without_runs = |name: String| (name.clone(), SiteState { name, running_since_ms: None, last_run: None });
        let mut sites: BTreeMap<_, _> = self.sites_with_items().await?.into_iter().map(without_runs).collect();
        let rows = self.read("SELECT name, started_at_ms, result_started_at_ms, result FROM sites", &[]).await?;
        for SiteRow { name, started_at_ms, result_started_at_ms, result } in rows.all()? {
            let running_since_ms =
                SiteRuns { started_at_ms, result_started_at_ms, ..SiteRuns::default() }.running_since_ms();
            sites.insert(name.clone(), SiteState { name, running_since_ms, last_run: result });
        }

        let last_runs = sites.iter_mut().filter_map(|(name, site)| Some((name, site.last_run.as_mut()?)));
        findings::hide_guarded(self, last_runs.collect()).await?;
        Ok(sites.into_values().collect())
    }
}
