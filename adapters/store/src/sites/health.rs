//! Reads the facts from which the health of sites and feeds follows.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    health::{Condition, HealthFacts},
    run::RunResult,
};
use symphony_prices_model::watchlist::ProductSummary;

use crate::query::session::Session;
use crate::query::value::{self, Values};
use crate::store::Store;

const SELECT: &str = "
    SELECT sites.name, started_at_ms, result_started_at_ms, result, summary
    FROM sites LEFT JOIN tracked_products AS product ON product.name = sites.name
    WHERE sites.name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// Skips the many sources that certainly have the condition `$2` at the time `$3`. It decides nothing about the others.
const SUSPECT: &str = "
    AND (condition <> $2 OR overdue_at_ms < $3 OR judged_at_ms <> stored_at_ms OR has_problem = 1
        OR (summary IS NOT NULL AND started_at_ms <> result_started_at_ms))";

#[derive(Deserialize)]
struct HealthRow {
    started_at_ms: i64,
    result_started_at_ms: Option<i64>,
    result: Option<RunResult>,
    summary: Option<ProductSummary>,
}

impl Store {
    /// Returns the facts about those of some sites that may not be healthy, by their names.
    pub async fn suspect_sites(
        &self,
        names: &[&str],
        now_ms: i64,
    ) -> Result<HashMap<String, HealthFacts>, DatabaseError> {
        suspects(&mut self.session().await?, &value::keys(names.iter())?, now_ms).await
    }

    /// Returns the facts about the sites with the [`value::keys`] `names`.
    pub(super) async fn health_facts(&self, names: &str) -> Result<HashMap<String, HealthFacts>, DatabaseError> {
        self.read(SELECT, &[&names]).await?.by_key().map(facts_by_name)
    }
}

/// Works like [`Store::suspect_sites`] with the [`value::keys`] `names`.
pub(crate) async fn suspects(
    session: &mut Session,
    names: &str,
    now_ms: i64,
) -> Result<HashMap<String, HealthFacts>, DatabaseError> {
    let values = Values::new(&[&names, &(Condition::Works as i64), &now_ms])?;
    session.run_composed(format!("{SELECT} {SUSPECT}"), values).await?.by_key().map(facts_by_name)
}

fn facts_by_name(rows: HashMap<String, HealthRow>) -> HashMap<String, HealthFacts> {
    let facts = |HealthRow { started_at_ms, result_started_at_ms, result, summary }| {
        let checks = summary.as_ref().map(ProductSummary::checks);
        HealthFacts { started_at_ms, result_started_at_ms, result, checks }
    };
    rows.into_iter().map(|(name, row)| (name, facts(row))).collect()
}
