//! Turns waiting alerts, ended runs and new files into rows of the outbox, on the leader. Managers send the rows.
//!
//! The way of an alert is [`bundle_alerts`]. Before it, `pace` may delay the alert after a burst, and `release` ends the wait
//! for the first run of a site.

mod pace;
mod release;

use std::time::Duration;

use symphony_config::FileMails;
use symphony_model::{alert::Recipients, records::Token};
use symphony_notify::{Notices, preferences::MailServer};
use symphony_store::{Bundle, DatabaseError, RunSummary};
use tokio::time::Instant;

use self::pace::Pace;
use super::task::LeaderTask;
use crate::WebState;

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

        // One of these steps may keep failing, which must not hold up the others.
        let summaries = Box::pin(close_summaries(&web, &token)).await;
        let released = Box::pin(release::release_waiting(&web, &token)).await;
        let files = Box::pin(close_file_digest(&web, &token)).await;
        let alerts = Box::pin(bundle_alerts(&web, &token, &mut pace)).await;

        let may_have_more = matches!(summaries, Ok(true)) || matches!(alerts, Ok(true));
        if may_have_more {
            task.run_again_now();
        }

        let first_error = summaries.and(released).and(files).and(alerts).map(drop);
        task.finish(&token, first_error);
    }
}

/// Turns due alerts into rows of the outbox, one for the same recipients. Returns whether a webhook may have more.
async fn bundle_alerts(web: &WebState, token: &Token, pace: &mut Pace) -> Result<bool, DatabaseError> {
    let WebState { database, alerting, application, .. } = web;
    // The store identifies recipients by a hash. The alerts with the same hash are bundled together.
    let mut due_hashes = database.due_recipients().await?;
    pace.remove_pausing(&mut due_hashes, Instant::now());
    if due_hashes.is_empty() {
        return Ok(false);
    }

    let labels = application.labels(database, None).await?;
    let phrasing_for = application.alert_phrasing(web).await?;
    let usual = usual_recipients(web).await?;

    // The store limits the size of a transaction, so one call may take only the first hashes.
    let mut has_more = false;
    while !due_hashes.is_empty() {
        let word = |recipients: &Recipients, mut bundle: Bundle| {
            // A webhook gets the changes as they are stored.
            let Bundle::Mail(changes) = &mut bundle else { return alerting.notices().alerts(recipients, bundle) };

            // The phrasing comes first, because it finds the changes by the names that the labels replace.
            let notices = Notices::new(&alerting.pages(), phrasing_for(&changes.first));
            labels.apply_to_changes(&mut changes.first);
            let mut recipients = recipients.clone();
            recipients.compared_site.iter_mut().for_each(|site| labels.apply_to_site(site));
            notices.alerts(&recipients, bundle)
        };
        let outcomes = database.bundle_alerts_for(token, &due_hashes, &usual, word).await?;

        for (hash, outcome) in due_hashes.drain(..outcomes.len()).zip(outcomes) {
            // There is no outcome if no alert was waiting for these recipients any more.
            let Some((recipients, alert_count)) = outcome else { continue };
            metrics::counter!("symphony_alerts_total").increment(alert_count);

            // Only people are spared a burst. A webhook gets its next request at once if this one was full.
            if recipients.webhook.is_some() {
                has_more |= alert_count >= Bundle::WEBHOOK_ALERTS_MAX.into();
            } else {
                pace.note_bundle(hash, &recipients, alert_count, Instant::now());
            }
        }
    }
    Ok(has_more)
}

/// Returns the addresses that get the mails of a rule without its own. The list is empty if only the managers of a cluster
/// know their `mail.to`.
async fn usual_recipients(web: &WebState) -> Result<Vec<String>, DatabaseError> {
    let stored_server = web.database.preference::<MailServer>(MailServer::NAME).await?;
    Ok(match stored_server {
        Some(server) => server.to,
        None if web.is_standalone => web.config.mail.to.clone(),
        None => Vec::new(),
    })
}

/// Marks the summaries of ended runs as done, each with a mail if one is wanted. Returns whether more summaries may be due.
async fn close_summaries(web: &WebState, token: &Token) -> Result<bool, DatabaseError> {
    let WebState { database, config, alerting, application, .. } = web;
    let mut summaries = database.due_summaries().await?;
    if summaries.is_empty() {
        return Ok(false);
    }

    let defined = web.definitions.current().await?;
    let wants_mails = config.mails_runs(defined.has_rules());
    for summary in &mut summaries {
        let mut mail = None;
        if wants_mails && summary.changes.total() > 0 {
            let labels = application.labels(database, Some(&named_sites(summary))).await?;
            labels.apply_to_changes(&mut summary.changes.first);
            mail = Some(alerting.notices().run_summary(summary, labels.name(&summary.site)));
        }
        database.close_summary(token, summary, mail).await?;
    }
    Ok(true)
}

/// Returns the sites that the changes of a summary name, and its own site.
fn named_sites(summary: &RunSummary) -> Vec<&str> {
    let values = summary.changes.first.iter().map(|change| &change.values);
    let others = values.flat_map(|values| values.undercuts.iter().chain(&values.undercut_by));
    others.map(|other| other.site.as_str()).chain([summary.site.as_str()]).collect()
}

/// Writes the mail that new files share, if it is due.
async fn close_file_digest(web: &WebState, token: &Token) -> Result<(), DatabaseError> {
    // This also runs while such mails are off, because files may still wait from before a change of the setting.
    let is_wanted = web.config.mail.files != FileMails::Off;
    web.database.close_file_digest(token, |files| is_wanted.then(|| web.alerting.notices().new_files(files))).await
}
