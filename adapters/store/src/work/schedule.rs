//! When each site is due. The table has the name `turns`.

use std::collections::HashMap;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{records::Token, schedule::SiteSchedule};

use crate::query::value::{self, batch_row};
use crate::store::Store;
use crate::write::Write;

const SELECT: &str = "SELECT site, due_at_ms, served_at_ms, holder, is_large, rest_until_ms, ended_run_ms FROM turns";

const SELECT_SOME: &str = "
    SELECT site, due_at_ms, served_at_ms, holder, is_large, rest_until_ms, ended_run_ms FROM turns
    WHERE site = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const SAVE: &str = "
    INSERT INTO turns (site, due_at_ms, served_at_ms, holder, is_large, rest_until_ms, ended_run_ms)
    SELECT value ->> 0 AS site, CAST(value ->> 1 AS BIGINT) AS due_at_ms, CAST(value ->> 2 AS BIGINT) AS served_at_ms,
        value ->> 3 AS holder, CAST(value ->> 4 AS BIGINT) AS is_large, CAST(value ->> 5 AS BIGINT) AS rest_until_ms,
        CAST(value ->> 6 AS BIGINT) AS ended_run_ms
    FROM jsonb_array_elements($1::jsonb) WHERE true
    ON CONFLICT (site) DO UPDATE SET (due_at_ms, served_at_ms, holder, is_large, rest_until_ms, ended_run_ms)
    = (excluded.due_at_ms, excluded.served_at_ms, excluded.holder, excluded.is_large, excluded.rest_until_ms,
        excluded.ended_run_ms)";

batch_row! {
    struct NewSchedule<'a> for SAVE {
        site: &'a str,
        due_at_ms: Option<i64>,
        served_at_ms: Option<i64>,
        holder: Option<&'a str>,
        is_large: u8,
        rest_until_ms: i64,
        ended_run_ms: Option<i64>,
    }
}

impl Store {
    /// Returns the schedules of all sites.
    pub async fn schedules(&self) -> Result<Vec<SiteSchedule>, DatabaseError> {
        self.read(SELECT, &[]).await?.all()
    }

    /// Returns the schedules of some sites, by their ids.
    pub async fn schedules_of(&self, ids: &[&str]) -> Result<HashMap<String, SiteSchedule>, DatabaseError> {
        self.read(SELECT_SOME, &[&value::keys(ids.iter())?]).await?.by_key()
    }

    /// Replaces the schedules of some sites. Without any, it writes nothing.
    pub async fn save_schedules(&self, token: &Token, schedules: &[&SiteSchedule]) -> Result<(), DatabaseError> {
        if schedules.is_empty() {
            return Ok(());
        }
        let mut write = self.write(token).await?;
        save(&mut write, schedules).await?;
        write.commit().await
    }
}

pub(crate) async fn save(write: &mut Write, schedules: &[&SiteSchedule]) -> Result<(), DatabaseError> {
    let rows: Vec<_> = schedules.iter().map(|schedule| new_schedule(schedule)).collect();
    write.session.run(SAVE, &[&value::rows(&rows)?]).await.map(drop)
}

fn new_schedule(schedule: &SiteSchedule) -> NewSchedule<'_> {
    let &SiteSchedule { ref site, due_at_ms, served_at_ms, ref holder, is_large, rest_until_ms, ended_run_ms } =
        schedule;
    NewSchedule {
        site,
        due_at_ms,
        served_at_ms,
        holder: holder.as_deref(),
        is_large: is_large.into(),
        rest_until_ms,
        ended_run_ms,
    }
}
