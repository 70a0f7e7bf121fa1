//! Carries the removal or the new name of a site to its items, in short transactions.
//!
//! A definition is *busy* while such work is left. After a rename, its items and then its changes get the new name. After
//! a removal, its items are *retired*: marked as gone, without alerts.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Rules,
    definition::{Definition, Names, name_key},
    records::Token,
};

use crate::changes::history;
use crate::definitions::{names, rows};
use crate::items::update::{self, Step, Steps};
use crate::store::Store;
use crate::write::Write;

/// Most items that one transaction changes.
const STEP_ITEMS: usize = 500;

const BUSY: &str = "SELECT revision, body FROM definitions WHERE is_busy = 1 ORDER BY name LIMIT 1";

/// Each gives some rows of the site `$1` the name `$2`.
const MOVE: [&str; 3] = [
    "UPDATE items SET site = $2 WHERE id IN (SELECT id FROM items WHERE site = $1 ORDER BY stored_at_ms, id LIMIT 500)",
    "UPDATE changes_packed SET site = $2 WHERE id IN (SELECT id FROM changes WHERE site = $1 ORDER BY kind, id LIMIT 2000)",
    "UPDATE late_changes SET site = $2 WHERE arrival IN (SELECT arrival FROM late_changes WHERE site = $1 LIMIT 2000)",
];

const PRESENT: &str = "SELECT id FROM items WHERE gone_at_ms IS NULL AND site = $1 ORDER BY stored_at_ms, id LIMIT $2";

impl Store {
    /// Marks items of a site as gone, without alerts, unless they were seen after `at_ms`. Returns how many.
    pub async fn retire_items(
        &self,
        token: &Token,
        site: &str,
        ids: &[String],
        at_ms: i64,
    ) -> Result<u64, DatabaseError> {
        let mut count = 0;
        for ids in ids.chunks(STEP_ITEMS) {
            let mut write = self.write(token).await?;
            history::lock(&mut write).await?;
            let names = names::for_messages(&mut write, &[(site, at_ms)]).await?;
            count += retire(&mut write, &names, site, ids, Some(at_ms)).await?;
            write.commit().await?;
        }
        Ok(count)
    }

    /// Carries out a step of a rename or a removal. Call it until it returns false.
    pub async fn settle_definitions(&self, token: &Token) -> Result<bool, DatabaseError> {
        if self.read(BUSY, &[]).await?.is_empty() {
            return Ok(false);
        }
        let mut write = self.write(token).await?;
        history::lock(&mut write).await?;
        if let Some(row) = write.session.run(BUSY, &[]).await?.first::<rows::Row>()? {
            let mut definition = row.body.clone();
            step(&mut write, &mut definition).await?;
            if definition != row.body {
                rows::save(&mut write, &[(Some(&row), &definition)]).await?;
            }
        }
        write.commit().await.map(|()| true)
    }
}

/// Changes some rows, or notes in the definition that none is left.
async fn step(write: &mut Write, definition: &mut Definition) -> Result<(), DatabaseError> {
    let name = &definition.name;
    if let Some(former) = &definition.moving_from {
        for statement in MOVE {
            if write.session.run(statement, &[former, name]).await?.changed() > 0 {
                return write.session.run(update::REGROUP, &[]).await.map(drop);
            }
        }
        definition.moving_from = None;
        return Ok(());
    }
    // The configuration files of two processes may give a site and a feed the same name. If one of the two is removed,
    // the items stay, because the other still has that name.
    let namesakes = rows::with_keys(&mut write.session, &[name_key(definition.kind, name)]).await?;
    let is_shared = namesakes.iter().any(|row| row.body.exists() && row.body.name == *name);
    let ids: Vec<String> = write.session.run(PRESENT, &[name, &STEP_ITEMS]).await?.column()?;
    if is_shared || retire(write, &Names::default(), name, &ids, None).await? == 0 {
        definition.is_retiring = false;
    }
    Ok(())
}

async fn retire(
    write: &mut Write,
    names: &Names,
    site: &str,
    ids: &[String],
    at_ms: Option<i64>,
) -> Result<u64, DatabaseError> {
    let rules = Rules::default();
    let mut count = 0;
    let mut steps = Steps::new(ids.iter().cloned());
    while let Some(Step { mut update, .. }) = steps.next(write, &rules).await? {
        update.follow_renames(names);
        count += update.retire(names.present(site), at_ms);
        update::save(write, update).await?;
    }
    Ok(count)
}
