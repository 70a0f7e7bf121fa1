//! The state of the sites, and the number of problems.

use std::collections::BTreeMap;

use sqlx::AssertSqlSafe;
use symphony_model::listing::SiteState;

use super::{Database, DatabaseError, value};

impl Database {
    /// Returns all sites that have items or runs, by name.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn site_states(&self) -> Result<Vec<SiteState>, DatabaseError> {
        let without_runs = |name: String| (name.clone(), SiteState { name, running_since_ms: None, last_run: None });
        let mut sites: BTreeMap<_, _> = self.sites().await?.into_iter().map(without_runs).collect();
        let query = sqlx::query("SELECT name, started_at_ms, result_started_at_ms, result FROM sites");
        let rows: Vec<(String, i64, Option<i64>, Option<String>)> = self.session().await?.fetch_all(query).await?;
        for (name, started_at_ms, result_started_at_ms, result) in rows {
            let last_run = result.as_deref().map(serde_json::from_str).transpose();
            let last_run = last_run.map_err(|error| DatabaseError::Unavailable(format!("run of {name}: {error}")))?;
            let running_since_ms = Some(started_at_ms).filter(|_| Some(started_at_ms) > result_started_at_ms);
            sites.insert(name.clone(), SiteState { name, running_since_ms, last_run });
        }
        Ok(sites.into_values().collect())
    }

    /// Returns the number of dead letters, mails and files, and of price lists that need an operator. It counts up to `limit` of them.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    #[doc(hidden)]
    pub async fn problem_count(&self, limit: u64) -> Result<u64, DatabaseError> {
        let count = format!(
            "SELECT COUNT(*) FROM (SELECT 1 FROM dead_letters UNION ALL SELECT 1 FROM dead_files \
             UNION ALL SELECT 1 FROM mails WHERE state = 'dead' \
             UNION ALL SELECT 1 FROM price_lists WHERE state IN ('held', 'refused') LIMIT {limit}) AS problems"
        );
        let count = self.session().await?.fetch_optional(sqlx::query(AssertSqlSafe(count))).await?;
        let (count,): (i64,) = count.unwrap_or_default();
        value::unsigned(count)
    }
}
