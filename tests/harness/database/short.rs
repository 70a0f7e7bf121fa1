//! The store, with short forms of the calls that most tests make.

use std::{ops::Deref, sync::Arc};

use symphony_model::{
    alert::Rules,
    listing::ItemSelection,
    records::{Deleted, Expired, FileState, Incoming, Leader, NewFile, Outcome, Page, StoredFile, StoredItem, Token},
};
use symphony_notify::wording;
use symphony_prices_store::PriceExtension;
use symphony_store::{DatabaseError, Identity, Store};

/// A [`Store`] without rules, which writes a mail for each leader and each file.
#[derive(Clone, Debug)]
pub struct Database(Store);

impl Deref for Database {
    type Target = Store;

    fn deref(&self) -> &Store {
        &self.0
    }
}

impl From<Database> for Store {
    fn from(database: Database) -> Self {
        database.0
    }
}

impl Database {
    /// Opens a database with the price tracker's part, and updates its schema.
    pub async fn open(url: &str) -> Result<Self, DatabaseError> {
        Ok(Self(Store::open(url, None).await?.with_extension(Arc::new(PriceExtension::default()))))
    }

    /// Raises the fence.
    pub async fn promote(&self, leader: &Leader) -> Result<(), DatabaseError> {
        self.0.promote(&Identity::default(), leader, Some(wording::new_leader(leader, None))).await
    }

    /// Stores a batch of items.
    pub async fn store_items(&self, token: &Token, batch: &[Incoming]) -> Result<Vec<Outcome>, DatabaseError> {
        self.0.store_items(token, batch, &Rules::default()).await
    }

    /// Returns the first page of a list of items.
    pub async fn items(&self, selection: &ItemSelection) -> Result<Page<StoredItem>, DatabaseError> {
        self.items_page(selection, None, None).await
    }

    /// Returns a page of a list of items.
    pub async fn items_page(
        &self,
        selection: &ItemSelection,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Page<StoredItem>, DatabaseError> {
        let Page { rows, next } = self.0.items(selection, cursor, limit).await?;
        Ok(Page { rows: rows.into_iter().map(|item| item.stored).collect(), next })
    }

    /// Returns an item by its id.
    pub async fn item(&self, id: &str) -> Result<Option<StoredItem>, DatabaseError> {
        Ok(self.0.item(id).await?.map(|item| item.stored))
    }

    /// Stores a file.
    pub async fn store_file(&self, token: &Token, file: &NewFile) -> Result<Outcome, DatabaseError> {
        self.0.store_file(token, file, Some(wording::new_file(file))).await
    }

    /// Makes a file a dead file.
    pub async fn give_up_file(&self, token: &Token, file: &FileState, reason: &str) -> Result<(), DatabaseError> {
        self.0.give_up_file(token, file, reason, wording::dead_file(file, reason)).await
    }

    /// Returns a page of all files.
    pub async fn files(&self, cursor: Option<&str>, limit: Option<u32>) -> Result<Page<StoredFile>, DatabaseError> {
        let Page { rows, next } = self.0.files(None, cursor, limit).await?;
        Ok(Page { rows: rows.into_iter().map(|(file, _)| file).collect(), next })
    }

    /// Deletes some expired rows.
    pub async fn delete_expired(&self, token: &Token, expired: &Expired) -> Result<Deleted, DatabaseError> {
        self.0.delete_expired(token, expired, i64::MIN, &[]).await
    }
}
