//! The trial write, which tells whether a failed write has failed because of its content or of the database.

use std::collections::BTreeMap;

use serde::Deserialize;
use symphony_model::{
    alert::Rules,
    item::{Item, weight::Weight},
    records::{Incoming, Token},
};
use symphony_protocols::sql::DatabaseError;

use crate::items::{batch::MessageBatch, messages::write_messages};
use crate::schema::migrations;
use crate::store::Store;

/// The id, the site and the title of the trial's item.
const NAME: &str = "symphony trial";

/// A table that another client has closed to writes.
#[derive(Deserialize)]
struct LockRow {
    name: String,
    /// A prepared transaction has no process.
    process: Option<i64>,
}

impl Store {
    /// Stores a new item, and rolls that back. Returns the error that any item would meet.
    ///
    /// A table that another client has locked is an error too, because some items also write alerts and mails.
    pub async fn trial_write(&self, token: &Token) -> Result<(), DatabaseError> {
        self.refuse_locked_tables().await?;

        let mut write = self.write(token).await?;
        let item = Item {
            id: NAME.to_owned(),
            site: NAME.to_owned(),
            url: String::new(),
            title: NAME.to_owned(),
            fields: BTreeMap::new(),
            scraped_at_ms: write.now_ms,
        };
        let message = Incoming { message_id: NAME.to_owned(), item, queued_at_ms: None, delivered_at_ms: None };
        let mut batch = MessageBatch::default();
        batch.push(message, &BTreeMap::new(), Weight::default())?;

        Box::pin(write_messages(&mut write, batch, &Rules::default())).await?;
        write.session.connection.end("ROLLBACK").await
    }

    async fn refuse_locked_tables(&self) -> Result<(), DatabaseError> {
        let Some(query) = self.dialect.locked_tables else { return Ok(()) };
        let tables = migrations::tables().collect::<Vec<_>>().join(",");
        let Some(LockRow { name, process }) = self.read(query, &[&tables]).await?.first()? else { return Ok(()) };

        let client = process.map_or_else(|| "a prepared transaction".to_owned(), |pid| format!("its process {pid}"));
        Err(DatabaseError::Unavailable(format!("{client} has locked the table {name}")))
    }
}
