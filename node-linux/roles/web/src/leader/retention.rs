//! Deletes expired data. Only the leader does this.

use std::time::Duration;

use metrics::{counter, gauge};
use symphony_adapters::unix_time::now_ms;
use symphony_model::records::{Deleted, Expired, Token};
use symphony_routes::gauge::as_gauge;
use symphony_store::{DatabaseError, FetchedFile};
use tokio::time::{Instant, sleep};

use super::task::LeaderTask;
use crate::WebState;

/// Time between searches for old data.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Largest difference between the clocks of the database and this machine. If one of them is wrong, everything may look
/// old.
const CLOCKS_APART_MAX: Duration = Duration::from_secs(3600);

/// Deletes old data while this node leads, until dropped.
pub(crate) async fn run(web: WebState) {
    let mut task = LeaderTask::new(&web, CHECK_EVERY, "cannot delete old data; trying again");
    loop {
        let token = task.next().await;
        task.finish(&token, delete_expired(&web, &token).await);
    }
}

/// Repeats a step until it returns false. After each step, it pauses for as long as the step took, to let other writes in.
pub(crate) async fn in_steps<S: Future<Output = Result<bool, DatabaseError>>>(
    step: impl Fn() -> S,
) -> Result<(), DatabaseError> {
    loop {
        let begun = Instant::now();
        if !step().await? {
            return Ok(());
        }
        sleep(begun.elapsed()).await;
    }
}

/// Deletes in steps. After each step, it pauses for as long as the step took, to let other writes in.
async fn delete_expired(web: &WebState, token: &Token) -> Result<(), DatabaseError> {
    let clock = web.database.clock().await?;
    check_clock(clock.read_at_ms)?;
    if let Some(age) = web.config.retention.changes {
        in_steps(|| async {
            let deleted = web.database.delete_changes(token, clock.expiry_ms(Some(age))).await?;
            counter!("symphony_deleted_total", "kind" => "change").increment(deleted);
            Ok(deleted > 0)
        })
        .await?;
    }
    web.database.forget_received_lists(token).await?;
    let mut total = Deleted::default();
    for (limits, since_ms) in web.config.retention.periods(web.database.retention_start_ms().await?) {
        let expired = web.database.expired(&(&limits).into()).await?;
        let awaited = awaited_files(web, &expired, since_ms).await?;
        while web.leadership.current().promoted.as_ref() == Some(token) {
            let begun = Instant::now();
            let deleted = web.database.delete_expired(token, &expired, since_ms, &awaited).await?;
            if deleted == Deleted::default() {
                break;
            }
            count(&deleted);
            total += deleted;
            sleep(begun.elapsed()).await;
        }
    }
    if total != Deleted::default() {
        tracing::info!(?total, "deleted old data");
    }
    let node = web.leadership.current().me.to_string();
    gauge!("symphony_files_bytes", "node" => node).set(as_gauge(web.database.files_size().await?));
    Ok(())
}

fn check_clock(database_ms: i64) -> Result<(), DatabaseError> {
    let apart = Duration::from_millis(now_ms().abs_diff(database_ms));
    if apart > CLOCKS_APART_MAX {
        return Err(DatabaseError::Unavailable(format!(
            "its clock and that of this machine are {}s apart; set both",
            apart.as_secs()
        )));
    }
    Ok(())
}

/// Returns the expired files that their feeds have yet to read.
async fn awaited_files(web: &WebState, expired: &Expired, since_ms: i64) -> Result<Vec<FetchedFile>, DatabaseError> {
    let mut files = web.database.unread_files(expired, since_ms).await?;
    if !files.is_empty() {
        let defined = web.definitions.current().await?;
        files.retain(|file| defined.feeds.for_path(&file.path).is_some());
    }
    Ok(files)
}

fn count(deleted: &Deleted) {
    let Deleted { files, messages, mails, ledger, dead_mails } = *deleted;
    let kinds =
        [("file", files), ("message", messages), ("mail", mails), ("ledger", ledger), ("dead_mail", dead_mails)];
    for (kind, number) in kinds {
        counter!("symphony_deleted_total", "kind" => kind).increment(number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_old_by_a_clock_that_has_jumped() {
        let now_ms = now_ms();
        assert!(check_clock(now_ms).is_ok() && check_clock(now_ms - 600_000).is_ok());
        let year_ms = 365 * 24 * 3_600_000;
        for ms in [now_ms + year_ms, now_ms - year_ms, 0, i64::MIN] {
            assert!(check_clock(ms).unwrap_err().to_string().contains("clock"), "{ms}");
        }
    }
}
