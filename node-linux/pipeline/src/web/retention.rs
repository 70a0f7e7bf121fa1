//! Deletes old data from the database, on the leader.

use std::time::Duration;

use metrics::{counter, gauge};
use symphony_adapters::{database::DatabaseError, unix_time::now_ms};
use symphony_config::RetentionPolicy;
use symphony_model::records::{Deleted, Token};
use tokio::time::{Instant, sleep};

use super::{WebState, ticks::every};
use crate::gauge::as_gauge;

/// Time between searches for old data.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// Largest difference between the clocks of the database and this machine. If one of them is wrong, everything may look
/// old.
const CLOCKS_APART_MAX: Duration = Duration::from_secs(3600);

/// Deletes old data while this node leads, until dropped.
pub(super) async fn run(web: WebState, policy: RetentionPolicy) {
    let mut ticks = every(LOOK_EVERY);
    let mut has_failed = false;
    loop {
        ticks.tick().await;
        let Some(token) = web.leadership.current().promoted else { continue };
        let failure = match delete_expired(&web, &policy, &token).await {
            Ok(()) => None,
            Err(DatabaseError::Fenced(_)) => {
                web.leadership.fenced(&token);
                None
            }
            Err(error) => Some(error),
        };
        if let Some(error) = failure.as_ref().filter(|_| !has_failed) {
            tracing::warn!(%error, "cannot delete old data; trying again");
        }
        has_failed = failure.is_some();
    }
}

/// Deletes in steps, with pauses of the same length for other writes.
async fn delete_expired(web: &WebState, policy: &RetentionPolicy, token: &Token) -> Result<(), DatabaseError> {
    check_clock(web.database.now_ms().await?)?;
    let mut total = Deleted::default();
    for (limits, since_ms) in policy.periods(web.database.retention_start_ms().await?) {
        let expired = web.database.expired(&limits.into()).await?;
        while web.leadership.current().promoted.as_ref() == Some(token) {
            let begun = Instant::now();
            let deleted = web.database.delete_expired_since(token, &expired, since_ms).await?;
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
