//! Reads which shops and suppliers are behind sites and feeds, and remembers their roles.

use serde::Deserialize;
use symphony_adapters::{sql::DatabaseError, unix_time::now_ms};
use symphony_model::{definition::Definition, records::Token};
use symphony_prices_model::sources::{SourceRole, Sources};
use symphony_store::{
    query::{row, session::Session, value},
    sites::health,
};

use crate::{PriceExtension, PriceStore};

/// Each role is a preference, whose name is this and the name of the source.
const ROLE_PREFIX: &str = "role:";

const ROLES: &str = "SELECT name, value FROM preferences WHERE name LIKE $1 || '%'";

const DEFINITIONS: &str = "
    SELECT body FROM definitions
    WHERE kind IN ('site', 'feed') AND name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

#[derive(Deserialize)]
struct RoleRow {
    name: String,
    value: String,
}

impl PriceStore<'_> {
    /// Returns the sources of all sites and feeds that have items.
    pub async fn all_sources(self) -> Result<Sources, DatabaseError> {
        self.sources_of(self.sites_with_items().await?).await
    }

    /// Returns the sources of some sites and feeds.
    pub async fn sources_of(self, sites: Vec<String>) -> Result<Sources, DatabaseError> {
        read(&mut self.session().await?, sites).await
    }

    /// Remembers the role of a shop or feed, or forgets it.
    pub async fn choose_role(self, token: &Token, source: &str, role: Option<SourceRole>) -> Result<(), DatabaseError> {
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
    for (name, runs) in health::suspects(session, &PriceExtension::default(), &names, now_ms).await? {
        sources.add_runs(&name, runs, now_ms);
    }
    Ok(sources)
}
