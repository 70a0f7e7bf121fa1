//! Turns ended runs, waiting alerts and new files into rows of the outbox, on the leader. Managers send them.

mod pace;

use std::time::Duration;

use symphony_config::FileMails;
use symphony_model::{alert::Channel, records::Token};
use symphony_pipeline::preferences::MailServer;
use symphony_store::{Bundle, DatabaseError, Products};
use tokio::time::Instant;

use self::pace::Pace;
use super::task::LeaderTask;
use crate::{
    WebState,
    watchlist::{labels::Labels, verdicts::Verdicts},
};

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
        let released = Box::pin(release_held(&web, &token)).await;
        let files = Box::pin(close_file_digest(&web, &token)).await;
        let has_more = Box::pin(bundle_alerts(&web, &token, &mut pace)).await;
        if matches!(summaries, Ok(true)) || matches!(has_more, Ok(true)) {
            task.run_again_now();
        }
        task.finish(&token, summaries.and(released).and(files).and(has_more).map(drop));
    }
}

/// Returns whether more summaries may be due.
async fn close_summaries(web: &WebState, token: &Token) -> Result<bool, DatabaseError> {
    let WebState { database, config, alerting, .. } = web;
    let mut summaries = database.due_summaries().await?;
    if summaries.is_empty() {
        return Ok(false);
    }
    let defined = web.definitions.current().await?;
    for summary in &mut summaries {
        let mut mail = None;
        if summary.changes.total() > 0 && config.mails_runs(defined.has_rules()) {
            let values = summary.changes.first.iter().map(|change| &change.values);
            let rivals = values.flat_map(|values| values.undercuts.iter().chain(&values.undercut_by));
            let sites: Vec<_> = rivals.map(|offer| offer.site.as_str()).chain([summary.site.as_str()]).collect();
            let labels = Labels::read_some(database, &sites).await?;
            labels.apply_to_changes(&mut summary.changes.first);
            mail = Some(alerting.notices().run_summary(summary, labels.shop(&summary.site)));
        }
        database.close_summary(token, summary, mail).await?;
    }
    Ok(!summaries.is_empty())
}

/// Writes the mail that new files share, if it is due.
async fn close_file_digest(web: &WebState, token: &Token) -> Result<(), DatabaseError> {
    // Files may still wait from before a change of the setting.
    let is_wanted = web.config.mail.files != FileMails::Off;
    web.database.close_file_digest(token, |files| is_wanted.then(|| web.alerting.notices().new_files(files))).await
}

/// Releases the alerts and questions whose round or first run has ended.
async fn release_held(web: &WebState, token: &Token) -> Result<(), DatabaseError> {
    let held = web.database.held().await?;
    if held.is_empty() {
        return Ok(());
    }
    let defined = web.definitions.current().await?;
    let word = |notice, product: &_, others: &_| web.alerting.notices().product_health(notice, product, others);
    let products = Products { sites: &defined.products, rules: &defined.rules, word: &word };
    web.database.release(token, &held, &products).await
}

/// Bundles the alerts of each channel that need not wait. Returns whether a webhook may have more.
async fn bundle_alerts(web: &WebState, token: &Token, pace: &mut Pace) -> Result<bool, DatabaseError> {
    let WebState { database, alerting, .. } = web;
    let mut has_more = false;
    let mut due = database.due_channels().await?;
    pace.hold_back(&mut due, Instant::now());
    if due.is_empty() {
        return Ok(false);
    }
    let labels = Labels::read(database).await?;
    let verdicts = Verdicts::read(web).await?;
    let usual = usual_recipients(web).await?;
    while !due.is_empty() {
        let word = |channel: &Channel, mut bundle| {
            let mut channel = channel.clone();
            let mut notices = alerting.notices();
            if let Bundle::Mail(changes) = &mut bundle {
                let judged = changes.first.iter().filter_map(|change| Some((change.id, verdicts.after(change)?)));
                notices = notices.with_verdicts(judged.collect());
                labels.apply_to_changes(&mut changes.first);
                channel.rival.iter_mut().for_each(|site| labels.apply_to_site(site));
            }
            notices.alerts(&channel, bundle)
        };
        let bundled = database.bundle_alerts_for(token, &due, &usual, word).await?;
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

/// Returns the addresses of the usual recipients; none if only the managers of a cluster know their `mail.to`.
async fn usual_recipients(web: &WebState) -> Result<Vec<String>, DatabaseError> {
    Ok(match web.database.preference::<MailServer>(MailServer::NAME).await? {
        Some(server) => server.to,
        None if web.is_standalone => web.config.mail.to.clone(),
        None => Vec::new(),
    })
}
