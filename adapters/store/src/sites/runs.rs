//! Notes the start and the end of runs. The transaction must hold the lock of the changes.

use std::collections::{BTreeMap, HashMap};

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    health::SourceHealth,
    run::{RunResult, SiteRuns},
};

use crate::query::session::Session;
use crate::query::value::{self, batch_row};
use crate::write::Write;

const SELECT: &str = "
    SELECT name, started_at_ms, stored_at_ms, result_started_at_ms, result, is_known,
        digest_due_at_ms AS summary_due_at_ms
    FROM sites WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// Writes the rows of some sites. If a summary is due already, the earlier of the two times stays.
const SAVE: &str = "
    INSERT INTO sites (name, started_at_ms, stored_at_ms, judged_at_ms, result_started_at_ms, result, digest_due_at_ms,
        condition, overdue_at_ms, digested)
    SELECT value ->> 0 AS name, CAST(value ->> 1 AS BIGINT) AS started_at_ms, $2, $2,
        CAST(value ->> 2 AS BIGINT) AS result_started_at_ms, value ->> 3 AS new_result,
        CAST(value ->> 4 AS BIGINT) AS summary_due_at_ms, CAST(value ->> 5 AS BIGINT) AS condition,
        CAST(value ->> 6 AS BIGINT) AS overdue_at_ms, (SELECT imported FROM change_ids)
    FROM jsonb_array_elements($1::jsonb) WHERE true
    ON CONFLICT (name) DO UPDATE SET started_at_ms = excluded.started_at_ms, stored_at_ms = $2, judged_at_ms = $2,
        result_started_at_ms = excluded.result_started_at_ms, result = COALESCE(excluded.result, sites.result),
        condition = excluded.condition, overdue_at_ms = excluded.overdue_at_ms,
        digest_due_at_ms = CASE WHEN sites.digest_due_at_ms < excluded.digest_due_at_ms THEN sites.digest_due_at_ms
            ELSE COALESCE(excluded.digest_due_at_ms, sites.digest_due_at_ms) END";

const JUDGE: &str = "UPDATE sites SET condition = $2, overdue_at_ms = $3, judged_at_ms = stored_at_ms WHERE name = $1";

batch_row! {
    struct NewRuns<'a> for SAVE {
        name: &'a str,
        started_at_ms: i64,
        result_started_at_ms: Option<i64>,
        new_result: Option<&'a str>,
        summary_due_at_ms: Option<i64>,
        condition: i64,
        overdue_at_ms: Option<i64>,
    }
}

/// The rows of some sites during a transaction. One statement saves all their changes.
pub(crate) struct RunRows {
    rows: HashMap<String, SiteRuns>,
    /// The sites whose rows have changed, each with the JSON of its result if that is new.
    unsaved: BTreeMap<String, Option<String>>,
    now_ms: i64,
}

impl RunRows {
    pub(crate) async fn read(write: &mut Write, sites: &[&str]) -> Result<Self, DatabaseError> {
        let rows = read_many(&mut write.session, sites).await?;
        Ok(Self { rows, unsaved: BTreeMap::new(), now_ms: write.now_ms })
    }

    pub(crate) fn get(&self, site: &str) -> SiteRuns {
        self.rows.get(site).cloned().unwrap_or_default()
    }

    /// Notes that a run has started, unless it or a later one is known.
    pub(crate) fn start(&mut self, site: &str, started_at_ms: i64) {
        if let Some(runs) = SiteRuns::started(self.rows.get(site).cloned(), started_at_ms, self.now_ms) {
            self.rows.insert(site.to_owned(), runs);
            self.unsaved.entry(site.to_owned()).or_default();
        }
    }

    /// Notes the result of a run, unless it is known or a later run has ended.
    pub(crate) fn finish(&mut self, site: &str, started_at_ms: i64, result: &RunResult) -> Result<(), DatabaseError> {
        if let Some(runs) = self.rows.get(site).and_then(|runs| runs.finished(started_at_ms, result, self.now_ms)) {
            self.rows.insert(site.to_owned(), runs);
            self.unsaved.insert(site.to_owned(), Some(value::json(result)?));
        }
        Ok(())
    }

    /// Writes the rows that have changed.
    pub(crate) async fn save(&mut self, write: &mut Write) -> Result<(), DatabaseError> {
        let unsaved = std::mem::take(&mut self.unsaved);
        let mut rows = Vec::new();
        for (name, new_result) in &unsaved {
            rows.extend(self.rows.get(name).map(|runs| NewRuns {
                name,
                started_at_ms: runs.started_at_ms,
                result_started_at_ms: runs.result_started_at_ms,
                new_result: new_result.as_deref(),
                summary_due_at_ms: runs.summary_due_at_ms,
                condition: condition(runs),
                overdue_at_ms: overdue_at_ms(runs),
            }));
        }
        if !rows.is_empty() {
            write.session.run(SAVE, &[&value::rows(&rows)?, &self.now_ms]).await?;
        }
        Ok(())
    }
}

/// Returns what is known of the runs of a site.
pub async fn read(session: &mut Session, site: &str) -> Result<Option<SiteRuns>, DatabaseError> {
    Ok(read_many(session, &[site]).await?.into_values().next())
}

/// Returns the same for several sites, by their names.
pub(crate) async fn read_many(
    session: &mut Session,
    sites: &[&str],
) -> Result<HashMap<String, SiteRuns>, DatabaseError> {
    session.run(SELECT, &[&value::keys(sites.iter())?]).await?.by_key()
}

/// Notes the condition of a site, by which lists are ordered.
pub(crate) async fn judge(write: &mut Write, site: &str, runs: &SiteRuns) -> Result<(), DatabaseError> {
    write.session.run(JUDGE, &[&site, &condition(runs), &overdue_at_ms(runs)]).await.map(drop)
}

fn condition(runs: &SiteRuns) -> i64 {
    SourceHealth::after(runs.result.as_ref()).condition() as i64
}

fn overdue_at_ms(runs: &SiteRuns) -> Option<i64> {
    SourceHealth::late_at_ms(runs.running_since_ms(), runs.result.as_ref())
}
