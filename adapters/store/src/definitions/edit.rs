//! Changes definitions: by the declarations of files, and by requests.
//!
//! A *definition* is a site, a feed or a rule. A *source* is a web node or a scraper, which *declares* the definitions of its
//! configuration file. The table `definition_sources` has a hash of each source's last declaration, in the column `digest`, so
//! that repeating it writes nothing. A source is *silent* if it has not been heard for a while. If a decision drops what a
//! source has declared, that source is *overruled*: its hash is cleared, so its next declaration is applied again.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    definition::{Catalog, Kind, Refusal, Source, State, name_key},
    records::Token,
};

use crate::changes::history;
use crate::definitions::rows::{self, Row};
use crate::lists::removed_feed;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

const NOTE_SOURCE: &str = "
    INSERT INTO definition_sources (id, digest) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET digest = $2";

const FORGET_DIGESTS: &str = "
    UPDATE definition_sources SET digest = '' WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// Deletes the overruled scrapers that declare nothing any more. They would pile up, because a scraper in a new
/// container may have a new id at each start.
const FORGET_SCRAPERS: &str = "
    DELETE FROM definition_sources WHERE digest = '' AND id LIKE 'scraper-%'
    AND NOT EXISTS (SELECT 1 FROM definition_keys WHERE key = 'source:' || definition_sources.id)";

/// These give the runs and the deferred alerts of the site `$1` the name `$2`. Items and changes follow in steps.
const RENAME: [&str; 3] = [
    "DELETE FROM sites WHERE name = $2 AND name <> $1",
    "UPDATE sites SET name = $2 WHERE name = $1",
    "UPDATE alerts SET held_for = $2 WHERE held_for = $1",
];

/// No run of a removed site ends, so its summary and its deferred alerts wait no longer.
const HURRY_SUMMARY: &str = "UPDATE sites SET digest_due_at_ms = 0 WHERE name = $1 AND digest_due_at_ms IS NOT NULL";

impl Store {
    /// Replaces the entries of a source. An unchanged declaration writes nothing. What the source drops is dropped for
    /// the `silent` sources too.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] if [`Source::check`] fails. [`DatabaseError::Unavailable`] also while the declaration
    /// needs a name that the items of a renamed site still have.
    pub async fn declare(&self, token: &Token, source: &Source, silent: &[String]) -> Result<(), DatabaseError> {
        source.check().map_err(DatabaseError::Invalid)?;
        // A scraper without sites needs no row. A web node always gets one, so that a warning can name a node whose file lacks
        // the feeds and rules of the others.
        let digest = (!source.entries.is_empty() || Source::node(&source.id).is_some()).then(|| source.digest());
        let known = self.read("SELECT digest FROM definition_sources WHERE id = $1", &[&source.id]).await?.value()?;
        if known == digest {
            return Ok(());
        }
        self.replace_source(token, source, silent, digest).await
    }

    /// Drops all declarations of a source, and the note that it has made any.
    pub async fn forget_source(&self, token: &Token, id: &str) -> Result<(), DatabaseError> {
        let source = Source { id: id.to_owned(), label: String::new(), entries: Vec::new() };
        self.replace_source(token, &source, &[], None).await
    }

    /// Returns the definitions that have or had some names.
    pub async fn catalog(&self, kind: Kind, names: &[&str]) -> Result<Catalog, DatabaseError> {
        let mut session = self.session().await?;
        let found = rows::with_keys(&mut session, &keys(kind, names)).await?;
        Ok(Catalog::new(rows::bodies(&found), rows::with_items(&mut session, names).await?, 0))
    }

    /// Lets `decide` change the definitions that have or had some names. After a refusal, nothing has changed.
    pub async fn edit_definitions<T>(
        &self,
        token: &Token,
        kind: Kind,
        names: &[&str],
        decide: impl FnOnce(&mut Catalog) -> Result<T, Refusal>,
    ) -> Result<Result<T, Refusal>, DatabaseError> {
        self.edit_catalog(token, keys(kind, names), names, decide).await
    }

    /// Works like [`Store::edit_definitions`] for definitions of any kind, by their keys. `names` are those of their sites.
    pub async fn edit_catalog<T>(
        &self,
        token: &Token,
        mut keys: Vec<String>,
        names: &[&str],
        decide: impl FnOnce(&mut Catalog) -> Result<T, Refusal>,
    ) -> Result<Result<T, Refusal>, DatabaseError> {
        let mut write = self.write(token).await?;
        // A new name must not part a managed site from its rule, so the catalog needs both.
        let named = rows::with_keys(&mut write.session, &keys).await?;
        keys.extend(named.iter().flat_map(|row| row.body.partner_keys()));
        let (before, mut catalog) = read(&mut write, &keys, names).await?;
        let decision = decide(&mut catalog);
        if decision.is_ok() && !rows::changed(&before, &catalog.rows).is_empty() {
            save(&mut write, &before, &catalog).await?;
        }
        write.commit().await.map(|()| decision)
    }

    async fn replace_source(
        &self,
        token: &Token,
        source: &Source,
        silent: &[String],
        digest: Option<String>,
    ) -> Result<(), DatabaseError> {
        let sites = source.entries.iter().filter(|entry| entry.kind == Kind::Site);
        let names: Vec<_> = sites.map(|entry| entry.name.as_str()).collect();
        let mut write = self.write(token).await?;
        let (before, mut catalog) = read(&mut write, &source.keys(), &names).await?;
        catalog.declare(source, silent).map_err(|refusal| DatabaseError::Unavailable(refusal.to_string()))?;
        save(&mut write, &before, &catalog).await?;
        match digest {
            Some(digest) => write.finish(NOTE_SOURCE, &[&source.id, &digest]).await.map(drop),
            None => write.finish("DELETE FROM definition_sources WHERE id = $1", &[&source.id]).await.map(drop),
        }
    }
}

fn keys(kind: Kind, names: &[&str]) -> Vec<String> {
    names.iter().map(|name| name_key(kind, name)).collect()
}

/// Reads the inputs of a decision. No other transaction changes definitions or items until this one ends.
async fn read(write: &mut Write, keys: &[String], names: &[&str]) -> Result<(Vec<Row>, Catalog), DatabaseError> {
    history::lock(write).await?;
    let before = rows::with_keys(&mut write.session, keys).await?;
    let catalog = Catalog::new(rows::bodies(&before), rows::with_items(&mut write.session, names).await?, write.now_ms);
    Ok((before, catalog))
}

/// Writes the results of a decision.
async fn save(write: &mut Write, before: &[Row], catalog: &Catalog) -> Result<(), DatabaseError> {
    let changed = rows::changed(before, &catalog.rows);
    rows::save(write, &changed).await?;
    for (row, new) in changed.into_iter().filter(|(_, new)| new.kind.has_items()) {
        if let Some(old) = row.map(|row| &row.body).filter(|old| old.name != new.name) {
            for statement in RENAME {
                write.session.run(statement, &[&old.name, &new.name]).await?;
            }
            write.extension.clone().rename_source(write, &old.name, &new.name).await?;
        }
        if new.state == State::Removed && row.is_none_or(|row| row.body.state != State::Removed) {
            if new.kind == Kind::Feed {
                removed_feed::mark_lists(write, &new.name).await?;
            }
            write.session.run(HURRY_SUMMARY, &[&new.name]).await?;
            write.extension.clone().remove_source(write, &new.name).await?;
        }
    }
    if !catalog.overruled.is_empty() {
        // An empty digest differs from every declaration, also from one without entries.
        write.session.run(FORGET_DIGESTS, &[&value::keys(catalog.overruled.iter())?]).await?;
        write.session.run(FORGET_SCRAPERS, &[]).await?;
    }
    Ok(())
}
