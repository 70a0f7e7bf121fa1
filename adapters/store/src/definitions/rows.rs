//! Reads and writes the rows of definitions. A transaction that writes must hold the lock of the changes.

use std::collections::{BTreeSet, HashSet};

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::definition::Definition;

use crate::query::session::Session;
use crate::query::value::{self, batch_row};
use crate::write::Write;

/// Most rows in one statement.
const BATCH_LEN: usize = 500;

/// The inner query makes PostgreSQL use the index, whatever it guesses about the keys.
const WITH_KEYS: &str = "
    SELECT revision, body FROM definitions WHERE revision IN (
        SELECT (SELECT revision FROM definitions WHERE kind = found.kind AND id = found.id) FROM definition_keys AS found
        WHERE key = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))))
    ORDER BY revision";

const THOSE_WITH_ITEMS: &str = "
    SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)
    WHERE (SELECT site FROM items WHERE site >= value ->> 0 ORDER BY site LIMIT 1) = value ->> 0";

const SAVE: &str = "
    INSERT INTO definitions (kind, id, name, state, is_busy, revision, body)
    SELECT value ->> 0 AS kind, value ->> 1 AS id, value ->> 2 AS name, value ->> 3 AS state,
        CAST(value ->> 4 AS BIGINT) AS is_busy, CAST(value ->> 5 AS BIGINT) AS revision, value ->> 6 AS body
    FROM jsonb_array_elements($1::jsonb) WHERE true
    ON CONFLICT (kind, id) DO UPDATE SET (name, state, is_busy, revision, body)
    = (excluded.name, excluded.state, excluded.is_busy, excluded.revision, excluded.body)";

const ADD_KEYS: &str = "
    INSERT INTO definition_keys (key, kind, id)
    SELECT value ->> 0, value ->> 1, value ->> 2 FROM jsonb_array_elements($1::jsonb) WHERE true ON CONFLICT DO NOTHING";

const DELETE_KEYS: &str = "
    DELETE FROM definition_keys
    WHERE (key, kind, id) IN (SELECT value ->> 0, value ->> 1, value ->> 2 FROM jsonb_array_elements($1::jsonb))";

batch_row! {
    struct NewDefinition<'a> for SAVE {
        kind: &'a str,
        id: &'a str,
        name: &'a str,
        state: &'a str,
        is_busy: u8,
        revision: i64,
        body: String,
    }
}

/// A stored definition.
#[derive(Deserialize)]
pub(crate) struct Row {
    pub(crate) revision: i64,
    pub(crate) body: Definition,
}

#[derive(Deserialize)]
struct HeadRow {
    revision: i64,
    checksum: i64,
}

/// Returns the definitions that have one of these [keys](Definition::keys).
pub(crate) async fn with_keys(session: &mut Session, keys: &[String]) -> Result<Vec<Row>, DatabaseError> {
    session.run(WITH_KEYS, &[&value::keys(keys.iter())?]).await?.all()
}

/// Returns those of the site `names` under which at least one item is stored.
pub(crate) async fn with_items(session: &mut Session, names: &[&str]) -> Result<HashSet<String>, DatabaseError> {
    Ok(session.run(THOSE_WITH_ITEMS, &[&value::keys(names.iter())?]).await?.column()?.into_iter().collect())
}

pub(crate) fn bodies(rows: &[Row]) -> Vec<Definition> {
    rows.iter().map(|row| row.body.clone()).collect()
}

/// Returns the definitions that differ from their rows, each with its row. New ones follow the others.
pub(crate) fn changed<'a>(before: &'a [Row], after: &'a [Definition]) -> Vec<(Option<&'a Row>, &'a Definition)> {
    let pairs = after.iter().enumerate().map(|(place, definition)| (before.get(place), definition));
    pairs.filter(|(row, definition)| row.is_none_or(|row| row.body != **definition)).collect()
}

/// Writes [`changed`] definitions, and raises the revision.
pub(crate) async fn save(write: &mut Write, changed: &[(Option<&Row>, &Definition)]) -> Result<(), DatabaseError> {
    let head = write.session.run("SELECT revision, checksum FROM definition_head", &[]).await?.first()?;
    let HeadRow { revision, mut checksum } = head.ok_or_else(lost_head)?;
    // Revisions are at least the time in microseconds. A plain counter would go back with a restore, and repeat its
    // numbers.
    let mut revision = (revision + 1).max(write.now_ms * 1000);
    for batch in changed.chunks(BATCH_LEN) {
        let mut rows = Vec::new();
        let mut added = Vec::new();
        let mut deleted = Vec::new();
        for (before, definition) in batch {
            revision += 1;
            checksum ^= before.map_or(0, |row| mark(row.revision)) ^ mark(revision);
            let Definition { kind, id, name, state, .. } = definition;
            let kind = kind.name();
            let is_busy = definition.is_busy().into();
            let body = value::json(definition)?;
            rows.push(NewDefinition { kind, id, name, state: state.name(), is_busy, revision, body });
            let old: BTreeSet<_> = before.iter().flat_map(|row| row.body.keys()).collect();
            let new: BTreeSet<_> = definition.keys().into_iter().collect();
            added.extend(new.difference(&old).map(|key| (key.clone(), kind, id)));
            deleted.extend(old.difference(&new).map(|key| (key.clone(), kind, id)));
        }
        write.session.run(SAVE, &[&value::rows(&rows)?]).await?;
        for (statement, keys) in [(ADD_KEYS, added), (DELETE_KEYS, deleted)] {
            if !keys.is_empty() {
                write.session.run(statement, &[&value::rows(&keys)?]).await?;
            }
        }
    }
    let update = "UPDATE definition_head SET revision = $1, checksum = $2";
    write.session.run(update, &[&revision, &checksum]).await.map(drop)
}

/// Returns a row's share of the checksum, which is the exclusive or of all. This is the finalizer of SplitMix64.
pub(crate) fn mark(revision: i64) -> i64 {
    let mix = |bits: u64, shift: u32, factor: u64| (bits ^ (bits >> shift)).wrapping_mul(factor);
    mix(mix(mix(revision.cast_unsigned(), 30, 0xbf58_476d_1ce4_e5b9), 27, 0x94d0_49bb_1331_11eb), 31, 1).cast_signed()
}

pub(crate) fn lost_head() -> DatabaseError {
    DatabaseError::Unavailable("the table definition_head has lost its row".into())
}
