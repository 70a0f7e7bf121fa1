//! Notes the start and the end of runs. The transaction must hold the lock of the changes.

use symphony_model::{
    alert::{Channel, Notice},
    run::{Condition, RunResult, SiteRuns},
};
use symphony_protocols::sql::DatabaseError;

use crate::mails::outbox;
use crate::query::session::Session;
use crate::query::value;
use crate::write::Write;

const SELECT: &str = "
    SELECT name, started_at_ms, stored_at_ms, result_started_at_ms, result, is_known,
        digest_due_at_ms AS summary_due_at_ms
    FROM sites WHERE name = $1";

const START: &str = "
    INSERT INTO sites (name, started_at_ms, stored_at_ms, digested, digest_due_at_ms)
    SELECT $1, $2, $3, imported, $4 FROM change_ids WHERE true
    ON CONFLICT (name) DO UPDATE SET started_at_ms = $2, stored_at_ms = $3, digest_due_at_ms = $4";

const FINISH: &str = "
    UPDATE sites SET result_started_at_ms = $2, result = $3, stored_at_ms = $4, digest_due_at_ms = $5 WHERE name = $1";

const JUDGE: &str = "UPDATE sites SET condition = $2, overdue_at_ms = $3, judged_at_ms = stored_at_ms WHERE name = $1";

/// Returns what is known of the runs of a site.
pub(crate) async fn read(session: &mut Session, site: &str) -> Result<Option<SiteRuns>, DatabaseError> {
    session.run(SELECT, &[&site]).await?.first()
}

/// Notes that a run has started, unless it or a later one is known.
pub(crate) async fn start(write: &mut Write, site: &str, started_at_ms: i64) -> Result<(), DatabaseError> {
    let before = read(&mut write.session, site).await?;
    if let Some(runs) = SiteRuns::started(before, started_at_ms, write.now_ms) {
        write.session.run(START, &[&site, &runs.started_at_ms, &runs.stored_at_ms, &runs.summary_due_at_ms]).await?;
        judge(write, site, &runs).await?;
    }
    Ok(())
}

/// Notes the condition of a site, by which lists are ordered.
pub(crate) async fn judge(write: &mut Write, site: &str, runs: &SiteRuns) -> Result<(), DatabaseError> {
    let condition = Condition::after(runs.result.as_ref()) as i64;
    let overdue_at_ms = Condition::overdue_at_ms(runs.running_since_ms(), runs.result.as_ref());
    write.session.run(JUDGE, &[&site, &condition, &overdue_at_ms]).await.map(drop)
}

/// Stores the result of a run, unless it is known or a later run has ended. Reports `turned` if the site has broken
/// or recovered with it.
pub(crate) async fn finish(
    write: &mut Write,
    site: &str,
    started_at_ms: i64,
    result: &RunResult,
    turned: Option<Notice>,
) -> Result<(), DatabaseError> {
    let before = read(&mut write.session, site).await?.unwrap_or_default();
    let Some(runs) = before.finished(started_at_ms, result, write.now_ms) else { return Ok(()) };
    let result = value::json(result)?;
    write.session.run(FINISH, &[&site, &started_at_ms, &result, &runs.stored_at_ms, &runs.summary_due_at_ms]).await?;
    judge(write, site, &runs).await?;
    if let Some(notice) = turned.filter(|_| before.is_broken() != runs.is_broken()) {
        outbox::report(write, &format!("site-{site:.100}-{started_at_ms}"), &notice, &Channel::default()).await?;
    }
    Ok(())
}
