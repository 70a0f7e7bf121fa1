//! Erases items with their changes, their alerts and the ids of their messages.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::erasure::{ErasureCounts, Target};

use super::job::{ErasureJob, Steps};
use crate::items::update;
use crate::query::value;
use crate::search::segments;
use crate::store::Store;
use crate::write::Write;

/// Most rows of one table that a transaction deletes. The statements have the same limit.
const STEP_ROWS: usize = 2_000;

// Each counts up to `$2` rows of the item or the site `$1`.
const COUNT_OF_ITEM: &str = "
    SELECT (SELECT COUNT(*) FROM items WHERE id = $1) AS items, COUNT(*) AS changes FROM (
        SELECT 1 FROM changes_packed WHERE item_id = $1
        UNION ALL SELECT 1 FROM late_changes WHERE item_id = $1 AND is_late = 1 LIMIT $2) AS counted";
const COUNT_OF_SITE: &str = "
    SELECT (SELECT COUNT(*) FROM (SELECT 1 FROM items WHERE site = $1 LIMIT $2) AS some_items) AS items, COUNT(*) AS changes
    FROM (SELECT 1 FROM changes_packed WHERE site = $1
        UNION ALL SELECT 1 FROM late_changes WHERE site = $1 AND is_late = 1 LIMIT $2) AS counted";

const ITEMS_OF_SITE: &str = "SELECT id FROM items WHERE site = $1 ORDER BY stored_at_ms, id LIMIT 200";

/// Delete changes of the items with the keys `$1`.
const CHANGES_OF_ITEMS: [&str; 2] = [
    "DELETE FROM changes_packed WHERE id IN (SELECT id FROM changes_packed
        WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) LIMIT 2000)
    RETURNING id, stored_at_ms",
    "DELETE FROM late_changes WHERE arrival IN (SELECT arrival FROM late_changes
        WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) LIMIT 2000)
    RETURNING id, stored_at_ms",
];

/// Delete changes of the site `$1`. Releases up to 0.2.7 have moved items to other sites, without their changes.
const CHANGES_OF_SITE: [&str; 2] = [
    "DELETE FROM changes_packed WHERE id IN (SELECT id FROM changes_packed WHERE site = $1 LIMIT 2000)
    RETURNING id, stored_at_ms",
    "DELETE FROM late_changes WHERE arrival IN (SELECT arrival FROM late_changes WHERE site = $1 LIMIT 2000)
    RETURNING id, stored_at_ms",
];

const NOTE_ERASED: &str = "
    INSERT INTO erased_changes (id, stored_at_ms)
    SELECT CAST(value ->> 0 AS BIGINT), CAST(value ->> 1 AS BIGINT) FROM jsonb_array_elements($1::jsonb)
    WHERE true ON CONFLICT (id) DO NOTHING";

const ALERTS: &str = "
    DELETE FROM alerts WHERE change_id = ANY (ARRAY(SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_array_elements($1::jsonb)))";

const MESSAGES: &str = "
    DELETE FROM inbox WHERE message_id IN (SELECT message_id FROM inbox
        WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) LIMIT 2000)
    RETURNING message_id, COALESCE(scraped_at_ms, 0) AS scraped_at_ms, stored_at_ms";

const ITEMS: [&str; 2] = [
    "DELETE FROM items WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))",
    "DELETE FROM watches WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))",
];

#[derive(Deserialize)]
struct ErasedChange {
    /// None for a late record that differs in nothing.
    id: Option<i64>,
    stored_at_ms: i64,
}

#[derive(Deserialize)]
struct ErasedMessage {
    message_id: String,
    scraped_at_ms: i64,
    stored_at_ms: i64,
}

pub(super) async fn count(store: &Store, job: &ErasureJob) -> Result<ErasureCounts, DatabaseError> {
    #[derive(Deserialize)]
    struct CountRow {
        items: u64,
        changes: u64,
    }
    let (select, names) = match &job.target {
        Target::Item(id) => (COUNT_OF_ITEM, std::slice::from_ref(id)),
        Target::Site(_) | Target::File(_) => (COUNT_OF_SITE, job.sources.as_slice()),
    };
    let mut counts = ErasureCounts::default();
    for name in names {
        if let Some(CountRow { items, changes }) = store.read(select, &[name, &ErasureCounts::MAX]).await?.first()? {
            counts.items += items;
            counts.changes += changes;
        }
    }
    Ok(counts)
}

pub(super) async fn erase(steps: &Steps<'_>) -> Result<(), DatabaseError> {
    match &steps.job.target {
        Target::File(_) => return Ok(()),
        Target::Item(id) => erase_items(steps, std::slice::from_ref(id)).await?,
        // The site may be renamed meanwhile.
        Target::Site(name) => while erase_some_of_site(steps, &steps.store.names_of_source(name).await?).await? {},
    }
    segments::purge(steps.store, steps.token).await
}

/// Returns whether there was anything to erase. Rows move from a former name to the present one, so that comes last.
async fn erase_some_of_site(steps: &Steps<'_>, names: &[String]) -> Result<bool, DatabaseError> {
    for name in names.iter().rev() {
        let ids: Vec<String> = steps.store.read(ITEMS_OF_SITE, &[name]).await?.column()?;
        if !ids.is_empty() {
            return erase_items(steps, &ids).await.map(|()| true);
        }
    }
    let (mut write, begun) = steps.begin().await?;
    let mut count = 0;
    for name in names {
        count += erase_changes(&mut write, CHANGES_OF_SITE, name).await?;
    }
    write.commit_and_pause(begun).await.map(|()| count > 0)
}

/// The transaction that finds the last changes and messages also deletes the items, so none can be added in between.
async fn erase_items(steps: &Steps<'_>, ids: &[String]) -> Result<(), DatabaseError> {
    let keys = value::keys(ids.iter())?;
    loop {
        let (mut write, begun) = steps.begin().await?;
        let is_last = erase_changes(&mut write, CHANGES_OF_ITEMS, &keys).await? < STEP_ROWS
            && erase_messages(&mut write, steps.job, &keys).await? < STEP_ROWS;
        if is_last {
            for statement in ITEMS {
                write.session.run(statement, &[&keys]).await?;
            }
            write.extension.clone().erase_items(&mut write, &keys).await?;
            write.session.run(update::REGROUP, &[]).await?;
        }
        write.commit_and_pause(begun).await?;
        if is_last {
            return Ok(());
        }
    }
}

async fn erase_changes(write: &mut Write, statements: [&'static str; 2], owner: &str) -> Result<usize, DatabaseError> {
    let mut erased: Vec<ErasedChange> = Vec::new();
    for statement in statements {
        erased.extend(write.session.run(statement, &[&owner]).await?.all()?);
    }

    let marks: Vec<_> = erased.iter().filter_map(|change| Some([change.id?, change.stored_at_ms])).collect();
    if !marks.is_empty() {
        let marks = value::rows(&marks)?;
        write.session.run(NOTE_ERASED, &[&marks]).await?;
        write.session.run(ALERTS, &[&marks]).await?;
    }
    Ok(erased.len())
}

async fn erase_messages(write: &mut Write, job: &ErasureJob, keys: &str) -> Result<usize, DatabaseError> {
    let erased: Vec<ErasedMessage> = write.session.run(MESSAGES, &[&keys]).await?.all()?;
    let count = erased.len();

    // The barrier of the target keeps out the others. These had no time, or one that was ahead.
    let undated = erased.into_iter().filter(|message| message.scraped_at_ms >= message.stored_at_ms);
    let ids: Vec<_> = undated.map(|message| message.message_id).collect();
    job.bar_messages(write, &ids).await.map(|()| count)
}
