//! Turns ended runs and waiting alerts into mails and requests to webhooks, on the leader. Managers send them.

use std::{collections::HashMap, time::Duration};

use symphony_model::records::Token;
use symphony_store::{Bundle, DatabaseError, Store};
use tokio::time::Instant;

use super::{WebState, duty::Duty};
use crate::alerts::Alerting;

/// Time between searches for alerts that are due.
const EVERY: Duration = Duration::from_secs(1);

/// Pause of a rule after a mail with several alerts, so that a long burst causes few mails.
const AFTER_BURST: Duration = Duration::from_secs(15);

/// Fills the outbox while this node leads, until dropped.
pub(super) async fn run(web: WebState) {
    let mut duty = Duty::new(&web, EVERY, "cannot turn alerts into mails; trying again");
    let mut paused = HashMap::new();
    loop {
        let token = tokio::select! {
            token = duty.next() => token,
            () = web.alerting.run_ended.notified() => {
                duty.hurry();
                continue;
            }
        };
        // One of the two may keep failing, which must not hold up the other.
        let summaries = close_summaries(&web, &token).await;
        let has_more = bundle_alerts(&web.database, &web.alerting, &token, &mut paused).await;
        if matches!(summaries, Ok(true)) || matches!(has_more, Ok(true)) {
            duty.hurry();
        }
        duty.ended(&token, summaries.and(has_more).map(drop));
    }
}

/// Returns whether more summaries may be due.
async fn close_summaries(web: &WebState, token: &Token) -> Result<bool, DatabaseError> {
    let WebState { database, config, alerting, .. } = web;
    let summaries = database.due_summaries().await?;
    for summary in &summaries {
        let is_wanted = summary.changes.total() > 0 && config.mails_runs(web.definitions.current().await?.has_rules());
        let mail = is_wanted.then(|| alerting.notices().of_run(summary));
        database.close_summary(token, summary, mail).await?;
    }
    Ok(!summaries.is_empty())
}

/// Bundles the alerts of each channel that is not `paused`. Returns whether a webhook may have more.
async fn bundle_alerts(
    database: &Store,
    alerting: &Alerting,
    token: &Token,
    paused: &mut HashMap<String, Instant>,
) -> Result<bool, DatabaseError> {
    paused.retain(|_, since| since.elapsed() < AFTER_BURST);
    let mut has_more = false;
    let mut due = database.due_channels().await?;
    due.retain(|hash| !paused.contains_key(hash));
    while !due.is_empty() {
        let word = |channel: &_, bundle| alerting.notices().of_alerts(channel, bundle);
        let bundled = database.bundle_alerts(token, &due, word).await?;
        for (hash, bundled) in due.drain(..bundled.len()).zip(bundled) {
            let Some((channel, count)) = bundled else { continue };
            metrics::counter!("symphony_alerts_total").increment(count);
            if channel.webhook.is_some() {
                has_more |= count >= Bundle::WEBHOOK_ALERTS_MAX.into();
            } else if count > 1 {
                paused.insert(hash, Instant::now());
            }
        }
    }
    Ok(has_more)
}
