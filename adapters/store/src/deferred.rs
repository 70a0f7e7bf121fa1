//! Releases the deferred alerts, which may not be bundled yet. Their column `held_for` names the site for which they wait.
//!
//! The alert about a new item waits for the end of its site's first run, so that one message reports all items of a new site.
//! The application ends the waits for the sites that it manages.

use std::collections::BTreeMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::Token;

use crate::query::value;
use crate::sites::runs;
use crate::store::Store;
use crate::write::Write;

/// Returns for each site since when its first deferred alert has waited. No column has the time of raising, so
/// `due_at_ms` stands in: it is that time, plus the `digest` of the alert's rule if there is one.
const DEFERRED: &str =
    "SELECT held_for AS site, MIN(due_at_ms) AS since_ms FROM alerts WHERE held_for > '' GROUP BY held_for";

const RELEASE: &str = "
    UPDATE alerts SET held_for = '' WHERE held_for = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// Since when the first deferred alert of each site has waited, by the site's name.
pub type Deferred = BTreeMap<String, i64>;

#[derive(Deserialize)]
struct DeferredRow {
    site: String,
    since_ms: i64,
}

impl Store {
    /// Returns the sites for which alerts wait.
    pub async fn deferred(&self) -> Result<Deferred, DatabaseError> {
        let rows: Vec<DeferredRow> = self.read(DEFERRED, &[]).await?.all()?;
        Ok(rows.into_iter().map(|row| (row.site, row.since_ms)).collect())
    }

    /// Releases the alerts of those `sites` that have no first run in progress.
    pub async fn release_after_first_runs(&self, token: &Token, mut sites: Vec<&str>) -> Result<(), DatabaseError> {
        if !sites.is_empty() {
            let runs = runs::read_many(&mut self.session().await?, &sites).await?;
            sites.retain(|site| runs.get(*site).is_none_or(|runs| !runs.is_in_first_run()));
        }
        if sites.is_empty() {
            return Ok(());
        }

        let mut write = self.write(token).await?;
        release(&mut write, &sites).await?;
        write.commit().await
    }
}

/// Lets the alerts that wait for some sites be bundled.
pub async fn release(write: &mut Write, sites: &[&str]) -> Result<(), DatabaseError> {
    write.session.run(RELEASE, &[&value::keys(sites.iter())?]).await.map(drop)
}
