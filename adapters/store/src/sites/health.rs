//! Reads the facts from which the health of sites and feeds follows.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    health::{Condition, HealthFacts},
    run::RunResult,
};

use crate::extension::Extension;
use crate::query::session::Session;
use crate::query::value::{self, Values};
use crate::store::Store;

/// Skips the many sources that certainly have the condition `$2` at the time `$3`. It decides nothing about the others.
const SUSPECT: &str = "
    AND (condition <> $2 OR overdue_at_ms < $3 OR judged_at_ms <> stored_at_ms OR has_problem = 1
        OR (summary IS NOT NULL AND started_at_ms <> result_started_at_ms))";

#[derive(Deserialize)]
struct HealthRow {
    started_at_ms: i64,
    result_started_at_ms: Option<i64>,
    result: Option<RunResult>,
    /// What the application has stored for a managed site.
    summary: Option<String>,
}

impl Store {
    /// Returns the facts about those of some sites that may not be healthy, by their names.
    pub async fn suspect_sites(
        &self,
        names: &[&str],
        now_ms: i64,
    ) -> Result<HashMap<String, HealthFacts>, DatabaseError> {
        suspects(&mut self.session().await?, self.extension(), &value::keys(names.iter())?, now_ms).await
    }

    /// Returns the facts about the sites with the [`value::keys`] `names`.
    pub(super) async fn health_facts(&self, names: &str) -> Result<HashMap<String, HealthFacts>, DatabaseError> {
        let rows = self.session().await?.run_recurring(select(self.extension()), Values::new(&[&names])?).await?;
        facts_by_name(rows.by_key()?, self.extension())
    }
}

/// Works like [`Store::suspect_sites`] with the [`value::keys`] `names`.
pub async fn suspects(
    session: &mut Session,
    extension: &dyn Extension,
    names: &str,
    now_ms: i64,
) -> Result<HashMap<String, HealthFacts>, DatabaseError> {
    let values = Values::new(&[&names, &(Condition::Works as i64), &now_ms])?;
    facts_by_name(session.run_recurring(select(extension) + SUSPECT, values).await?.by_key()?, extension)
}

/// Returns the statement that reads a [`HealthRow`] for each of the names `$1`.
fn select(extension: &dyn Extension) -> String {
    format!(
        "SELECT sites.name, started_at_ms, result_started_at_ms, result, summary
        FROM sites LEFT JOIN {} AS managed ON managed.name = sites.name
        WHERE sites.name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))",
        extension.managed_sites()
    )
}

fn facts_by_name(
    rows: HashMap<String, HealthRow>,
    extension: &dyn Extension,
) -> Result<HashMap<String, HealthFacts>, DatabaseError> {
    let facts = |(name, HealthRow { started_at_ms, result_started_at_ms, result, summary })| {
        let checks = summary.map_or(Ok(None), |summary| extension.checks(&summary))?;
        Ok((name, HealthFacts { started_at_ms, result_started_at_ms, result, checks }))
    };
    rows.into_iter().map(facts).collect()
}
