//! The shared database in SQLite or PostgreSQL: fence, items, files, and the outbox of mails.
//!
//! Each write carries the fencing [`Token`] of its leader. The database checks the token in the same transaction, so a
//! leader that has been replaced cannot write.
//!
//! Both databases run the same statements, through `sqlx::Any`. The few differences are in `dialect`.

mod alerts;
mod changes;
use symphony_model::alert::Rules;

#[doc(hidden)]
pub mod check;
mod connection;
mod connector;
mod cursor;
mod dead_files;
#[doc(hidden)]
pub mod dead_letters;
mod dialect;
mod error;
mod fence;
mod files;
mod items;
mod lacking;
mod ledger;
mod lock;
mod mails;
mod migrations;
mod obstacle;
mod open;
mod overview;
mod pool;
mod postgres;
mod price_lists;
mod retention;
mod runs;
mod search;
mod sent_mails;
mod session;
mod sqlite;
mod status;
mod trace;
mod value;
mod watches;
mod writable;
mod write;

use std::{
    fmt,
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

#[doc(hidden)]
pub use self::{
    alerts::Bundle,
    postgres::PostgresUrl,
    price_lists::{FetchedFile, ListStep},
    runs::RunDigest,
    search::ItemScan,
};
use self::{dialect::Dialect, pool::Pool};
pub use self::{error::DatabaseError, lock::Lock};
pub use crate::compat::names::database::*;
pub use crate::records::{
    ClaimedDigest, ClaimedMail, Counts, DeadFile, DeadMail, Deleted, Expired, FileState, Incoming, ItemQuery, Leader,
    LedgerEntry, MailOutcome, MailText, NewFile, NewMail, Outcome, Page, Rates, Retention, StoredFile, StoredItem,
    Token, Trace, TracedFile, TracedMessage,
};
use crate::tls::Tls;

/// A pool of connections to the shared database. Cheap to clone.
#[derive(Clone)]
pub struct Database {
    pool: Arc<Pool>,
    dialect: &'static Dialect,
    /// Lets the writers of SQLite take turns. They would otherwise poll for its lock, and a busy one could starve others.
    write_turn: Arc<tokio::sync::Mutex<()>>,
    /// Whether commits waited for a standby at the latest health check.
    commits_wait: Arc<AtomicBool>,
    /// Name of the cluster whose leaders write.
    cluster: String,
    /// Digest of the members that it began with.
    origin: u32,
}

/// Omits the pool, whose URL may hold a password.
impl fmt::Debug for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Database").finish_non_exhaustive()
    }
}

impl Database {
    /// Opens a database (`sqlite:PATH` or `postgres://…`) and updates its schema.
    ///
    /// A URL of PostgreSQL has the forms of libpq. Of several hosts, the one that accepts writes is used.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`] if the server does not answer: try again. [`DatabaseError::Invalid`] for a URL or
    /// a schema that cannot be used.
    pub async fn open(url: &str) -> Result<Self, DatabaseError> {
        open::open(url, None).await
    }

    /// As [`Database::open`]. If the URL has `sslmode=verify-full`, `verify-ca` or `require`, but no `sslrootcert`, the
    /// server needs a certificate from an authority that `tls` names.
    ///
    /// # Errors
    /// As [`Database::open`].
    pub async fn open_with_tls(url: &str, tls: &Tls) -> Result<Self, DatabaseError> {
        open::open(url, tls.ca()).await
    }

    /// Sets the name of the cluster, which is empty by default, and the digest of its first members. A database belongs
    /// to the first cluster that promotes a leader on it. Only a recovery of a cluster with the same name takes it
    /// over.
    #[must_use]
    pub fn of_cluster(self, name: &str, origin: u32) -> Self {
        Self { cluster: value::text(name), origin, ..self }
    }

    /// Checks that the database answers.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn ping(&self) -> Result<(), DatabaseError> {
        self.why_unwritable().await.map(drop)
    }

    /// Returns whether the database is a SQLite file.
    #[doc(hidden)]
    #[must_use]
    pub fn is_sqlite(&self) -> bool {
        self.dialect.is_sqlite()
    }

    /// Raises the fence to the token of a new leader. From then on, older leaders cannot write.
    ///
    /// A node must not act as leader before this returns. Repeating the call with the same token is harmless. The same
    /// transaction adds `mail` to the outbox, once for each term.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`] if the fence has a higher term, or another holder in this term.
    /// [`DatabaseError::Foreign`] if the database belongs to another cluster.
    pub async fn promote_with_mail(&self, leader: &Leader, mail: MailText) -> Result<(), DatabaseError> {
        fence::promote(self, leader, mail, fence::OpenWrites::Await).await
    }

    /// Does what [`Self::promote_with_mail`] does, but does not wait for a frozen leader: on PostgreSQL, it ends idle
    /// transactions of Symphony that hold the fence.
    ///
    /// # Errors
    /// Those of [`Self::promote_with_mail`].
    pub async fn take_over(&self, leader: &Leader, mail: MailText) -> Result<(), DatabaseError> {
        fence::promote(self, leader, mail, fence::OpenWrites::Evict).await
    }

    /// Returns the leader that may write.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn leader(&self) -> Result<Option<Leader>, DatabaseError> {
        write::leader(&mut self.session().await?).await
    }

    /// Stores a batch of items and their changes in one transaction. Returns an outcome for each, in the same order.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was stored.
    pub async fn store_items(&self, token: &Token, batch: &[Incoming]) -> Result<Vec<Outcome>, DatabaseError> {
        self.store_items_with_alerts(token, batch, &Rules::default()).await
    }

    /// Returns a page of items, the latest first.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for an invalid cursor, limit or filter.
    pub async fn items(&self, query: &ItemQuery) -> Result<Page<StoredItem>, DatabaseError> {
        search::list(self, query).await
    }

    /// Returns an item by its id.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn item(&self, id: &str) -> Result<Option<StoredItem>, DatabaseError> {
        search::get(self, id).await
    }

    /// Returns the names of all sites that have items, in alphabetical order.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn sites(&self) -> Result<Vec<String>, DatabaseError> {
        search::sites(self).await
    }

    /// Stores a file and its ledger entry. If the content is new, the same transaction adds `mail` to the outbox.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was stored.
    pub async fn store_file_with_mail(
        &self,
        token: &Token,
        file: &NewFile,
        mail: MailText,
    ) -> Result<Outcome, DatabaseError> {
        files::store(self, token, file, Some(mail)).await
    }

    /// Returns whether a file that is now on the FTP server is stored already, by its path, size and modification time.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn has_file(&self, path: &str, size: u64, modified_at_ms: i64) -> Result<bool, DatabaseError> {
        ledger::is_known(self, path, size, modified_at_ms).await
    }

    /// Returns up to `limit` ledger entries after `after`, the oldest first. Entries that are marked as gone are left
    /// out.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn ledger(&self, after: Option<&LedgerEntry>, limit: u32) -> Result<Vec<LedgerEntry>, DatabaseError> {
        ledger::page(self, after, limit).await
    }

    /// Marks files as gone from the FTP server. Retention deletes their ledger entries later.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was changed.
    pub async fn mark_gone(&self, token: &Token, files: &[FileState]) -> Result<(), DatabaseError> {
        ledger::mark_gone(self, token, files).await
    }

    /// Returns the milliseconds since the Unix epoch, by the database's clock.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn now_ms(&self) -> Result<i64, DatabaseError> {
        retention::now_ms(self).await
    }

    /// Returns the total size of all stored files, in bytes.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn files_size(&self) -> Result<u64, DatabaseError> {
        retention::files_size(self).await
    }

    /// Returns the times before which rows have expired.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn expired(&self, retention: &Retention) -> Result<Expired, DatabaseError> {
        retention::expired(self, retention).await
    }

    /// Deletes a limited number of expired rows, the oldest first. Call it until it deletes nothing.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`].
    pub async fn delete_expired(&self, token: &Token, expired: &Expired) -> Result<Deleted, DatabaseError> {
        retention::delete(self, token, expired, i64::MIN).await
    }

    /// As [`Database::delete_expired`], but keeps all rows that were written before `since_ms`.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`].
    pub async fn delete_expired_since(
        &self,
        token: &Token,
        expired: &Expired,
        since_ms: i64,
    ) -> Result<Deleted, DatabaseError> {
        retention::delete(self, token, expired, since_ms).await
    }

    /// Returns when this database was upgraded from a release that deleted nothing; none if it began with a later one.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn retention_start_ms(&self) -> Result<Option<i64>, DatabaseError> {
        retention::start_ms(self).await
    }

    /// Records that a file can never be stored, and why. The same transaction adds `mail` to the outbox, once for
    /// each state of the file.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was stored.
    pub async fn give_up_file_with_mail(
        &self,
        token: &Token,
        file: &FileState,
        reason: &str,
        mail: MailText,
    ) -> Result<(), DatabaseError> {
        dead_files::give_up(self, token, file, reason, mail).await
    }

    /// Returns up to `limit` files that were given up, the oldest first, and the number of all.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn dead_files(&self, limit: u32) -> Result<(Vec<DeadFile>, u64), DatabaseError> {
        dead_files::list(self, limit).await
    }

    /// Returns all files that were given up.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn files_given_up(&self) -> Result<Vec<FileState>, DatabaseError> {
        dead_files::states(self).await
    }

    /// Lets the file at this path, or all files that were given up, be fetched again. Returns how many.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was changed.
    pub async fn retry_files(&self, token: &Token, path: Option<&str>) -> Result<u64, DatabaseError> {
        dead_files::retry(self, token, path).await
    }

    /// Locks a name, so that one process at a time does some work. Returns none if another process holds the lock.
    /// SQLite serves one process, so there the lock is always free.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn try_lock(&self, name: &'static str) -> Result<Option<Lock>, DatabaseError> {
        lock::take(self, name).await
    }

    /// Returns a page of files, the latest first. A content is listed once for each path that it was fetched from.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for an invalid cursor or limit.
    pub async fn files(&self, cursor: Option<&str>, limit: Option<u32>) -> Result<Page<StoredFile>, DatabaseError> {
        files::list(self, cursor, limit).await
    }

    /// Returns a file by its SHA-256, without its content.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn file(&self, sha256: &str) -> Result<Option<StoredFile>, DatabaseError> {
        files::get(self, sha256).await
    }

    /// Returns up to `len` bytes of a file from `offset` on. Returns none after its end, or if there is no such file.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn file_content(&self, sha256: &str, offset: u64, len: u32) -> Result<Vec<u8>, DatabaseError> {
        files::content(self, sha256, offset, len).await
    }

    /// Adds a mail to the outbox, once for each [`NewMail::key`].
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was stored.
    pub async fn enqueue_mail(&self, token: &Token, mail: &NewMail) -> Result<Outcome, DatabaseError> {
        mails::enqueue(self, token, mail).await
    }

    /// Claims up to `limit` due mails that are not in a digest. Nobody else can claim them for the time `claim_for`.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was claimed.
    pub async fn claim_mails(
        &self,
        token: &Token,
        limit: u32,
        claim_for: Duration,
    ) -> Result<Vec<ClaimedMail>, DatabaseError> {
        mails::claim(self, token, "webhook IS NULL", limit, claim_for).await
    }

    /// Claims a digest for the time `claim_for`: several mails that are sent as one.
    ///
    /// Returns an existing digest that was not sent, if there is one. Otherwise makes a new one of up to `mails_max`
    /// due mails, if there are at least `mails_min`.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was claimed.
    pub async fn claim_digest(
        &self,
        token: &Token,
        mails_min: u32,
        mails_max: u32,
        claim_for: Duration,
    ) -> Result<Option<ClaimedDigest>, DatabaseError> {
        mails::claim_digest(self, token, mails_min, mails_max, claim_for).await
    }

    /// Records the outcome of sending a digest. See [`Database::settle_mail`].
    ///
    /// # Errors
    /// As [`Database::settle_mail`].
    pub async fn settle_digest(&self, digest: &ClaimedDigest, outcome: &MailOutcome) -> Result<(), DatabaseError> {
        mails::settle(self, "digest", (digest.id, digest.claim), outcome).await
    }

    /// Records the outcome of sending a claimed mail.
    ///
    /// This works under any leader, because the mail was sent or not regardless of who leads now. Success is always
    /// recorded. A failure is recorded only while the claim is the latest, because another process may be sending the
    /// mail.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`], or [`DatabaseError::Fenced`] if a new leader was promoted meanwhile. Try again,
    /// or the mail is sent a second time when the claim ends.
    pub async fn settle_mail(&self, mail: &ClaimedMail, outcome: &MailOutcome) -> Result<(), DatabaseError> {
        mails::settle(self, "id", (mail.id, mail.claim), outcome).await
    }

    /// Returns up to `limit` mails that were given up, the oldest first, and the number of all.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn dead_mails(&self, limit: u32) -> Result<(Vec<DeadMail>, u64), DatabaseError> {
        mails::dead(self, limit).await
    }

    /// Sends the mail with this id, or all mails that were given up, again, each as a mail of its own. Returns how
    /// many.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was changed.
    pub async fn retry_mails(&self, token: &Token, id: Option<i64>) -> Result<u64, DatabaseError> {
        mails::retry(self, token, id).await
    }

    /// Deletes the mail with this id, or all mails that were given up. Returns how many.
    ///
    /// # Errors
    /// [`DatabaseError::Fenced`]: nothing was deleted.
    pub async fn discard_mails(&self, token: &Token, id: Option<i64>) -> Result<u64, DatabaseError> {
        mails::discard(self, token, id).await
    }

    /// Returns the messages, files and mails of an item. Returns none if the item is unknown.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn trace(&self, item_id: &str) -> Result<Option<Trace>, DatabaseError> {
        trace::trace(self, item_id).await
    }

    /// Returns the number of rows of each kind: exact up to 10,000, and the database's estimate above.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn counts(&self) -> Result<Counts, DatabaseError> {
        status::counts(self).await
    }

    /// Returns how many rows were written in the last minute: exact up to 10,000, and extrapolated above.
    ///
    /// # Errors
    /// [`DatabaseError::Unavailable`].
    pub async fn rates(&self) -> Result<Rates, DatabaseError> {
        status::rates(self).await
    }

    /// Closes all connections.
    pub async fn close(&self) {
        self.pool.close().await;
    }
}
