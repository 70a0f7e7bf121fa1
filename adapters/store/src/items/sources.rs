//! Reads which shops and suppliers are behind sites and feeds, and remembers their roles.

use serde::Deserialize;
use symphony_model::{
    definition::Definition,
    listing::sources::{SourceRole, Sources},
    records::Token,
    run::{Condition, RunResult},
    watchlist::ProductSummary,
};
use symphony_protocols::{sql::DatabaseError, unix_time::now_ms};

use crate::query::session::Session;
use crate::query::{row, value};
use crate::store::Store;

/// Each role is a preference, whose name is this and the name of the source.
const ROLE_PREFIX: &str = "role:";

const ROLES: &str = "SELECT name, value FROM preferences WHERE name LIKE $1 || '%'";

const DEFINITIONS: &str = "
    SELECT body FROM definitions
    WHERE kind IN ('site', 'feed') AND name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// The last runs of the sites `$1`, except those that are known to have the condition `$2` at the time `$3`.
const TROUBLED_RUNS: &str = "
    SELECT name, result, overdue_at_ms FROM sites
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND result IS NOT NULL
    AND (condition <> $2 OR overdue_at_ms < $3 OR judged_at_ms <> stored_at_ms)";

const TROUBLED_PRODUCTS: &str = "
    SELECT name, summary FROM tracked_products
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND has_problem = 1";

#[derive(Deserialize)]
struct SummaryRow {
    name: String,
    summary: ProductSummary,
}

#[derive(Deserialize)]
struct RoleRow {
    name: String,
    value: String,
}

#[derive(Deserialize)]
struct RunRow {
    name: String,
    result: RunResult,
    overdue_at_ms: Option<i64>,
}

impl Store {
    /// Returns the sources of all sites and feeds that have items.
    pub async fn all_sources(&self) -> Result<Sources, DatabaseError> {
        self.sources_of(self.sites_with_items().await?).await
    }

    /// Returns the sources of some sites and feeds.
    pub async fn sources_of(&self, sites: Vec<String>) -> Result<Sources, DatabaseError> {
        read(&mut self.session().await?, sites).await
    }

    /// Remembers the role of a shop or feed, or forgets it.
    pub async fn choose_role(
        &self,
        token: &Token,
        source: &str,
        role: Option<SourceRole>,
    ) -> Result<(), DatabaseError> {
        let name = format!("{ROLE_PREFIX}{source}");
        match role {
            Some(role) => self.set_preference(token, &name, &role).await,
            None => self.remove_preference(token, &name).await,
        }
    }
}

/// Reads the sources of some sites and feeds.
pub(crate) async fn read(session: &mut Session, sites: Vec<String>) -> Result<Sources, DatabaseError> {
    let names = value::keys(sites.iter())?;
    let roles = session.run(ROLES, &[&ROLE_PREFIX]).await?.all()?;
    let role = |RoleRow { name, value }| Ok((name.replacen(ROLE_PREFIX, "", 1), row::parse(&value)?));
    let mut sources = Sources::new(sites, roles.into_iter().map(role).collect::<Result<_, DatabaseError>>()?);

    let definitions: Vec<Definition> = session.run(DEFINITIONS, &[&names]).await?.column()?;
    for definition in &definitions {
        sources.add_definition(definition);
    }

    let now_ms = now_ms();
    let runs = session.run(TROUBLED_RUNS, &[&names, &(Condition::Works as i64), &now_ms]).await?.all()?;
    for RunRow { name, result, overdue_at_ms } in runs {
        let is_late = overdue_at_ms.is_some_and(|at_ms| at_ms < now_ms);
        sources.add_run(&name, result, is_late.then_some(now_ms));
    }
    for SummaryRow { name, summary } in session.run(TROUBLED_PRODUCTS, &[&names]).await?.all()? {
        sources.add_product(&name, &summary);
    }
    Ok(sources)
}
