//! The shared database in SQLite or PostgreSQL: fence, items, files, and the outbox of mails.
//!
//! Each write carries the fencing [`Token`] of its leader. The database checks the token in the same transaction, so a
//! leader that has been replaced cannot write: the call returns [`DatabaseError::Fenced`], and has changed nothing.
//! Every call may return [`DatabaseError::Unavailable`]. An invalid cursor, limit or filter is [`DatabaseError::Invalid`].

use std::{fmt, time::Duration};

use symphony_model::alert::Rules;
use symphony_store::Store;
pub use symphony_store::{DatabaseError, Lock};

use crate::tls::Tls;
pub use crate::{
    compat::{hidden::database::*, names::database::*},
    records::{
        ClaimedDigest, ClaimedMail, Counts, DeadFile, DeadMail, Deleted, Expired, FileState, Incoming, ItemQuery,
        Leader, LedgerEntry, MailOutcome, MailText, NewFile, NewMail, Outcome, Page, Rates, Retention, StoredFile,
        StoredItem, Token, Trace, TracedFile, TracedMessage,
    },
};

/// Declares methods that call a method of [`Store`] with their own arguments.
macro_rules! forward {
    ($(fn $name:ident = $method:ident($($argument:ident: $type:ty),*) -> $result:ty;)+) => {$(
        #[doc = concat!("See [`Store::", stringify!($method), "`](symphony_store::Store::", stringify!($method), ").")]
        pub async fn $name(&self, $($argument: $type),*) -> Result<$result, DatabaseError> {
            self.0.$method($($argument),*).await
        }
    )+};
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)+) => {
        forward! { $(fn $name = $name($($argument: $type),*) -> $result;)+ }
    };
}

/// A pool of connections to the shared database. Cheap to clone.
#[derive(Clone)]
pub struct Database(pub(crate) Store);

impl fmt::Debug for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl From<Database> for Store {
    fn from(database: Database) -> Self {
        database.0
    }
}

impl Database {
    /// Opens a database (`sqlite:PATH` or `postgres://…`) and updates its schema. See [`Store::open`].
    pub async fn open(url: &str) -> Result<Self, DatabaseError> {
        Store::open(url, None).await.map(Self)
    }

    /// As [`Database::open`], with the certificate authorities of `tls`.
    pub async fn open_with_tls(url: &str, tls: &Tls) -> Result<Self, DatabaseError> {
        Store::open(url, Some(tls)).await.map(Self)
    }

    /// See [`Store::for_cluster`].
    #[must_use]
    pub fn of_cluster(self, name: &str, origin: u32) -> Self {
        Self(self.0.for_cluster(name, origin))
    }

    /// Stores a batch of items and their changes in one transaction. Returns an outcome for each, in the same order.
    pub async fn store_items(&self, token: &Token, batch: &[Incoming]) -> Result<Vec<Outcome>, DatabaseError> {
        self.0.store_items(token, batch, &Rules::default()).await
    }

    /// Returns a page of items, the latest first.
    pub async fn items(&self, query: &ItemQuery) -> Result<Page<StoredItem>, DatabaseError> {
        let Page { rows, next } = self.0.items(&query.clone().into(), query.cursor.as_deref(), query.limit).await?;
        Ok(Page { rows: rows.into_iter().map(|item| item.stored).collect(), next })
    }

    /// Returns an item by its id.
    pub async fn item(&self, id: &str) -> Result<Option<StoredItem>, DatabaseError> {
        Ok(self.0.item(id).await?.map(|item| item.stored))
    }

    /// See [`Store::store_file`].
    pub async fn store_file_with_mail(
        &self,
        token: &Token,
        file: &NewFile,
        mail: MailText,
    ) -> Result<Outcome, DatabaseError> {
        self.0.store_file(token, file, Some(mail)).await
    }

    /// Returns a page of files, the latest first. A content is listed once for each path that it was fetched from.
    pub async fn files(&self, cursor: Option<&str>, limit: Option<u32>) -> Result<Page<StoredFile>, DatabaseError> {
        let Page { rows, next } = self.0.files(None, cursor, limit).await?;
        Ok(Page { rows: rows.into_iter().map(|(file, _)| file).collect(), next })
    }

    /// Deletes a limited number of expired rows, the oldest first. Call it until it deletes nothing.
    pub async fn delete_expired(&self, token: &Token, expired: &Expired) -> Result<Deleted, DatabaseError> {
        self.delete_expired_since(token, expired, i64::MIN).await
    }

    /// As [`Database::delete_expired`], but keeps all rows that were written before `since_ms`.
    pub async fn delete_expired_since(
        &self,
        token: &Token,
        expired: &Expired,
        since_ms: i64,
    ) -> Result<Deleted, DatabaseError> {
        self.0.delete_expired(token, expired, since_ms, &[]).await
    }

    /// Closes all connections.
    pub async fn close(&self) {
        self.0.close().await;
    }

    forward! {
        fn promote_with_mail = promote(leader: &Leader, mail: MailText) -> ();
        fn sites = sites_with_items() -> Vec<String>;
        fn give_up_file_with_mail = give_up_file(token: &Token, file: &FileState, reason: &str, mail: MailText) -> ();
    }

    forward! {
        fn ping() -> ();
        fn take_over(leader: &Leader, mail: MailText) -> ();
        fn leader() -> Option<Leader>;
        fn try_lock(name: &'static str) -> Option<Lock>;
        fn now_ms() -> i64;
        fn file(sha256: &str) -> Option<StoredFile>;
        fn file_content(sha256: &str, offset: u64, len: u32) -> Vec<u8>;
        fn files_size() -> u64;
        fn has_file(path: &str, size: u64, modified_at_ms: i64) -> bool;
        fn ledger(after: Option<&LedgerEntry>, limit: u32) -> Vec<LedgerEntry>;
        fn mark_gone(token: &Token, files: &[FileState]) -> ();
        fn dead_files(limit: u32) -> (Vec<DeadFile>, u64);
        fn files_given_up() -> Vec<FileState>;
        fn retry_files(token: &Token, path: Option<&str>) -> u64;
        fn expired(retention: &Retention) -> Expired;
        fn retention_start_ms() -> Option<i64>;
        fn enqueue_mail(token: &Token, mail: &NewMail) -> Outcome;
        fn claim_mails(token: &Token, limit: u32, claim_for: Duration) -> Vec<ClaimedMail>;
        fn claim_digest(token: &Token, mails_min: u32, mails_max: u32, claim_for: Duration) -> Option<ClaimedDigest>;
        fn settle_mail(mail: &ClaimedMail, outcome: &MailOutcome) -> ();
        fn settle_digest(digest: &ClaimedDigest, outcome: &MailOutcome) -> ();
        fn dead_mails(limit: u32) -> (Vec<DeadMail>, u64);
        fn retry_mails(token: &Token, id: Option<i64>) -> u64;
        fn discard_mails(token: &Token, id: Option<i64>) -> u64;
        fn trace(item_id: &str) -> Option<Trace>;
        fn counts() -> Counts;
        fn rates() -> Rates;
    }
}
