//! Releases the deferred alerts, which may not be bundled yet. Their column `held_for` names the site for which they wait.
//!
//! | alert | waits for the end of | so that one message reports |
//! |---|---|---|
//! | about a new item | its site's first run | all items of a new site |
//! | of a tracked product | its shop's round of checks | a sale of several products |
//!
//! If the page of a tracked product shows a similar title at a lower price, a notice asks the user whether that is the
//! same product. This *question* waits for the shop's round too.

use std::collections::BTreeMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::Token;

use crate::prices::watchlist::run::Products;
use crate::prices::watchlist::same_product::{self, Questions};
use crate::query::value;
use crate::sites::runs;
use crate::store::Store;

/// Returns for each site since when its first deferred alert has waited. No column has the time of raising, so
/// `due_at_ms` stands in: it is that time, plus the `digest` of the alert's rule if there is one.
const DEFERRED: &str =
    "SELECT held_for AS site, MIN(due_at_ms) AS since_ms FROM alerts WHERE held_for > '' GROUP BY held_for";

const RELEASE: &str = "
    UPDATE alerts SET held_for = '' WHERE held_for = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// The deferred alerts and questions.
pub struct Deferred {
    /// Since when the first alert of each site has waited, by the site's name.
    alerts: BTreeMap<String, i64>,
    questions: Questions,
}

#[derive(Deserialize)]
struct DeferredRow {
    site: String,
    since_ms: i64,
}

impl Deferred {
    /// Returns whether nothing waits.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.alerts.is_empty() && self.questions.is_empty()
    }
}

impl Store {
    /// Returns the deferred alerts and questions.
    pub async fn deferred(&self) -> Result<Deferred, DatabaseError> {
        let mut session = self.session().await?;
        let rows: Vec<DeferredRow> = session.run(DEFERRED, &[]).await?.all()?;
        let questions = same_product::questions(&mut session).await?;

        let alerts = rows.into_iter().map(|row| (row.site, row.since_ms)).collect();
        Ok(Deferred { alerts, questions })
    }

    /// Ends the waits that are over. The alerts can then be bundled, and the questions become notices in the outbox.
    pub async fn release(
        &self,
        token: &Token,
        deferred: &Deferred,
        products: &Products<'_>,
    ) -> Result<(), DatabaseError> {
        let mut sites = self.sites_after_first_run(deferred, products).await?;
        let rounds = self.ended_rounds(products, &deferred.alerts, &deferred.questions).await?;
        sites.extend_from_slice(&rounds.sites);
        // The question about a removed product belongs to no round. `send_questions` must drop it even if no wait has
        // ended.
        if sites.is_empty() && !rounds.has_obsolete_question {
            return Ok(());
        }

        let mut write = self.write(token).await?;
        rounds.send_questions(&mut write, products).await?;
        write.finish(RELEASE, &[&value::keys(sites.iter())?]).await.map(drop)
    }

    /// Returns the sites with deferred alerts that are no tracked products, and have no first run in progress.
    async fn sites_after_first_run<'a>(
        &self,
        deferred: &'a Deferred,
        products: &Products<'_>,
    ) -> Result<Vec<&'a str>, DatabaseError> {
        let mut sites: Vec<_> = deferred.alerts.keys().map(String::as_str).collect();
        sites.retain(|site| !products.sites.contains_key(*site));
        if !sites.is_empty() {
            let runs = runs::read_many(&mut self.session().await?, &sites).await?;
            sites.retain(|site| runs.get(*site).is_none_or(|runs| !runs.is_in_first_run()));
        }
        Ok(sites)
    }
}
