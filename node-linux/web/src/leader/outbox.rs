//! Turns ended runs and waiting alerts into rows of the outbox, on the leader. Managers send them.

mod pace;

use std::time::Duration;

use symphony_model::records::Token;
use symphony_store::{Bundle, DatabaseError, Store};
use tokio::time::Instant;

use self::pace::Pace;
use super::task::LeaderTask;
use crate::{WebState, alerting::Alerting};

/// Time between searches for alerts that are due.
const EVERY: Duration = Duration::from_secs(1);

/// Fills the outbox while this node leads, until dropped.
pub(crate) async fn run(web: WebState) {
    let mut task = LeaderTask::new(&web, EVERY, "cannot turn alerts into mails; trying again");
    let mut pace = Pace::default();
    loop {
        let token = tokio::select! {
            token = task.next() => token,
            () = web.alerting.run_ended.notified() => {
                task.run_again_now();
                continue;
            }
        };
        // One of the two may keep failing, which must not hold up the other.
        let summaries = close_summaries(&web, &token).await;
        let has_more = bundle_alerts(&web.database, &web.alerting, &token, &mut pace).await;
        if matches!(summaries, Ok(true)) || matches!(has_more, Ok(true)) {
            task.run_again_now();
        }
        task.finish(&token, summaries.and(has_more).map(drop));
    }
}

/// Returns whether more summaries may be due.
async fn close_summaries(web: &WebState, token: &Token) -> Result<bool, DatabaseError> {
    let WebState { database, config, alerting, .. } = web;
    let summaries = database.due_summaries().await?;
    for summary in &summaries {
        let is_wanted = summary.changes.total() > 0 && config.mails_runs(web.definitions.current().await?.has_rules());
        let mail = is_wanted.then(|| alerting.notices().run_summary(summary));
        database.close_summary(token, summary, mail).await?;
    }
    Ok(!summaries.is_empty())
}

/// Bundles the alerts of each channel that need not wait. Returns whether a webhook may have more.
async fn bundle_alerts(
    database: &Store,
    alerting: &Alerting,
    token: &Token,
    pace: &mut Pace,
) -> Result<bool, DatabaseError> {
    let mut has_more = false;
    let mut due = database.due_channels().await?;
    pace.hold_back(&mut due, Instant::now());
    while !due.is_empty() {
        let word = |channel: &_, bundle| alerting.notices().alerts(channel, bundle);
        let bundled = database.bundle_alerts(token, &due, word).await?;
        for (hash, bundled) in due.drain(..bundled.len()).zip(bundled) {
            let Some((channel, count)) = bundled else { continue };
            metrics::counter!("symphony_alerts_total").increment(count);
            if channel.webhook.is_some() {
                has_more |= count >= Bundle::WEBHOOK_ALERTS_MAX.into();
            } else {
                pace.note(hash, &channel, count, Instant::now());
            }
        }
    }
    Ok(has_more)
}
