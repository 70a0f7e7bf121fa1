//! Deletes the old data of the manager: dead letters, mails in files, and entries of the ledger.
//!
//! Retention trusts the table of files, not the FTP server. An entry of that table is deleted long after its file, so a
//! folder that looks empty for a day does not cause everything to be fetched again.

use std::{
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use metrics::counter;
use symphony_adapters::smtp::Mailer;
use symphony_config::RetentionSettings;
use symphony_model::clock::ClockLog;
use symphony_store::{DatabaseError, Store};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::dead_letters::LetterStore;

/// Time between checks.
const CHECK_EVERY: Duration = Duration::from_secs(60);
/// Time between checks of the ledger, which lists the stored files.
const LEDGER_EVERY: Duration = Duration::from_secs(10);
/// Most entries that one check marks as gone.
const LEDGER_PAGE: u32 = 1000;
/// Most mails that are kept in files.
const MAIL_FILES_MAX: usize = 10_000;

/// Deletes old data until `shutdown`.
pub(crate) async fn run(
    letters: LetterStore,
    mailer: Option<Arc<Mailer>>,
    database: Store,
    retention: RetentionSettings,
    shutdown: CancellationToken,
) {
    let work = async {
        loop {
            match tokio::try_join!(database.retention_start_ms(), database.clock()) {
                Ok((start_ms, clock)) => {
                    for (limits, since_ms) in retention.periods(start_ms) {
                        mail_files(mailer.as_deref(), &limits, since_ms, &clock).await;
                    }
                    if let Some(before) = expiry(retention.dead, &clock) {
                        dead_letters(&letters, before).await;
                    }
                }
                Err(error) => tracing::debug!(%error, "cannot tell which data may be deleted; trying again"),
            }
            sleep(CHECK_EVERY).await;
        }
    };
    tokio::select! {
        () = work => {}
        () = shutdown.cancelled() => {}
    }
}

/// Marks the entries of the ledger as gone until `shutdown`, so that they expire. Without an FTP server, no listing does that.
pub(crate) async fn end_ledger_entries(database: Store, shutdown: CancellationToken) {
    let work = async {
        loop {
            sleep(LEDGER_EVERY).await;
            database.rest().await;
            if let Err(error) = end_oldest_entries(&database).await {
                tracing::debug!(%error, "cannot end the entries of stored files; trying again");
            }
        }
    };
    shutdown.run_until_cancelled(work).await;
}

async fn end_oldest_entries(database: &Store) -> Result<(), DatabaseError> {
    let files: Vec<_> = database.ledger(None, LEDGER_PAGE).await?.into_iter().map(|entry| entry.file).collect();
    if !files.is_empty()
        && let Some(leader) = database.leader().await?
    {
        database.mark_gone(&leader.token, &files).await?;
    }
    Ok(())
}

/// Deletes the mails that were written since `since_ms` and are past their limit.
async fn mail_files(mailer: Option<&Mailer>, limits: &RetentionSettings, since_ms: i64, clock: &ClockLog) {
    if let (Some(mailer), Some(before)) = (mailer, expiry(limits.history, clock)) {
        let since = UNIX_EPOCH + Duration::from_millis(u64::try_from(since_ms).unwrap_or(0));
        match mailer.expire_since(since, before, MAIL_FILES_MAX).await {
            Ok(deleted) => counter!("symphony_deleted_total", "kind" => "mail_file").increment(deleted),
            Err(error) => tracing::warn!(%error, "cannot delete old mails; trying again"),
        }
    }
}

async fn dead_letters(letters: &LetterStore, before: SystemTime) {
    let before_ms = before.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    let before_ms = i64::try_from(before_ms).unwrap_or(i64::MAX);
    match letters.expire(before_ms).await {
        Ok(0) => {}
        Ok(deleted) => {
            tracing::warn!(deleted, "deleted old dead letters");
            counter!("symphony_deleted_total", "kind" => "dead_letter").increment(deleted);
        }
        Err(error) => tracing::debug!(%error, "cannot delete old dead letters; trying again"),
    }
}

/// Returns the time before which data are too old, by the clocks of both this machine and the database; none if they are
/// kept for ever.
fn expiry(age: Option<Duration>, clock: &ClockLog) -> Option<SystemTime> {
    let by_machine = SystemTime::now().checked_sub(age?)?;
    let by_database = UNIX_EPOCH + Duration::from_millis(u64::try_from(clock.expiry_ms(age)).unwrap_or(0));
    Some(by_machine.min(by_database))
}
