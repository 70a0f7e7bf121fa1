//! Stores the messages about runs. A message tells that a run has started, which items it has found gone, or its result.
//!
//! Several messages share a transaction, and most of its statements.

use async_trait::async_trait;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{Notice, Rules},
    definition::Names,
    notice::{KeyName, Presence, Subject},
    records::Token,
    run::RunMessage,
    schedule::SiteSchedule,
};

use crate::changes::history;
use crate::definitions::names;
use crate::items::update::{self, Step, Steps};
use crate::notices::lifecycle::{self, Observation};
use crate::query::value;
use crate::sites::runs::RunRows;
use crate::sites::summary;
use crate::store::Store;
use crate::work::schedule;
use crate::write::Write;

/// A message about a run, with what its result may cause.
pub enum RunReport<'a> {
    /// A message about any site. Its notice is sent if the message's result shows that the site has broken or recovered.
    Site(&'a RunMessage, Option<Box<Notice>>),
    /// A message with the result of a managed site, and the application's answer to it.
    Managed(&'a RunMessage, Box<dyn ManagedResult + 'a>),
}

/// The application's part in storing the result of a site that it manages. It takes the place of the site's notice.
#[async_trait]
pub trait ManagedResult: Send + Sync {
    /// Returns the name under which the application knows the site.
    fn site(&self) -> &str;

    /// Applies the result, and returns whether the leader's tasks may have work now.
    ///
    /// `previous_at_ms` is the start of the previous run that has had a result.
    async fn apply(&self, write: &mut Write, previous_at_ms: Option<i64>) -> Result<bool, DatabaseError>;
}

/// The effects of some messages.
#[derive(Default)]
struct Effects {
    /// Number of the items that the messages have marked as gone.
    gone: u64,
    /// Whether a summary, an alert or a notice may be due now, so that the leader's tasks must wake.
    has_work_due: bool,
}

impl Store {
    /// Works like [`Store::store_runs`] for one [`RunReport::Site`].
    pub async fn store_run(
        &self,
        token: &Token,
        message: &RunMessage,
        rules: &Rules,
        turned: Option<Notice>,
    ) -> Result<u64, DatabaseError> {
        self.store_runs(token, &[RunReport::Site(message, turned.map(Box::new))], rules).await
    }

    /// Stores messages in their order and in one transaction, with their notices and the alerts of `rules`. Returns the
    /// number of items that they mark as gone.
    pub async fn store_runs(
        &self,
        token: &Token,
        reports: &[RunReport<'_>],
        rules: &Rules,
    ) -> Result<u64, DatabaseError> {
        let mut write = self.write(token).await?;
        let effects = Box::pin(store(&mut write, reports, rules)).await?;
        write.commit().await?;
        Ok(effects.gone)
    }

    /// Stores the results of runs that have found nothing new. The leader's tasks go on [resting](Store::rest), unless a
    /// result gives them work.
    ///
    /// The same transaction stores the `schedules`. So if a result is lost, its site is still due.
    pub async fn store_unchanged_runs(
        &self,
        token: &Token,
        reports: &[RunReport<'_>],
        rules: &Rules,
        schedules: &[&SiteSchedule],
    ) -> Result<(), DatabaseError> {
        let stored = async {
            let mut write = Write::begin(self, self.quiet_transaction().await?, token).await?;
            let effects = Box::pin(store(&mut write, reports, rules)).await?;
            schedule::save(&mut write, schedules).await?;
            self.save_latest_clock_reading(&mut write).await?;
            write.commit().await.map(|()| effects)
        };
        let stored = stored.await;

        // A failure wakes the tasks too, because one of them checks the database's health.
        let may_rest = stored.as_ref().is_ok_and(|effects| !effects.has_work_due);
        if !may_rest {
            self.end_rest();
        }
        stored.map(drop)
    }
}

impl RunReport<'_> {
    fn message(&self) -> &RunMessage {
        match self {
            Self::Site(message, _) | Self::Managed(message, _) => message,
        }
    }
}

/// Applies the messages in their order.
async fn store(write: &mut Write, reports: &[RunReport<'_>], rules: &Rules) -> Result<Effects, DatabaseError> {
    let mut sent = Vec::new();
    for RunMessage { site, started_at_ms, .. } in reports.iter().map(RunReport::message) {
        value::check_key("site", site)?;
        sent.push((value::text(site), *started_at_ms));
    }
    let sent: Vec<_> = sent.iter().map(|(site, started_at_ms)| (site.as_str(), *started_at_ms)).collect();

    // A site may have been renamed or removed while its messages were in the queue.
    history::lock(write).await?;
    let names = names::for_messages(write, &sent).await?;
    let sites: Vec<_> = sent.iter().map(|(site, _)| names.present(site)).collect();

    // The sites' rows change in memory, and one statement saves them at the end. Alerts depend on the stored row of their
    // site, so the rows are also saved before each step that may raise an alert.
    let mut rows = RunRows::read(write, &sites).await?;
    let mut effects = Effects::default();
    let mut unchanged_sites = Vec::new();

    for (report, site) in reports.iter().zip(sites) {
        let message = report.message();
        let started_at_ms = message.started_at_ms;
        if names.is_late(site, started_at_ms) {
            // The site was removed after this run had started.
            continue;
        }

        if !message.gone.is_empty() {
            rows.save(write).await?;
            effects.gone += mark_gone(write, message, site, &names, rules).await?;
        }
        rows.start(site, started_at_ms);

        let Some(result) = &message.result else { continue };
        let before = rows.get(site);
        let Some(after) = before.finished(started_at_ms, result, write.now_ms) else {
            // This result is stored already, or a later run has ended.
            continue;
        };

        match report {
            RunReport::Managed(_, managed) if managed.site() == site => {
                rows.save(write).await?;
                effects.has_work_due |= managed.apply(write, before.result_started_at_ms).await?;
            }
            RunReport::Site(_, Some(notice)) => {
                let observation = Observation {
                    subject: Subject::Site { site: KeyName::new(site) },
                    at_ms: started_at_ms,
                    presence: after.presence(),
                    is_notified: before.presence() == Presence::Present,
                    notice: Some(notice),
                };
                effects.has_work_due |= lifecycle::observe(write, observation).await?.is_some();
            }
            // The site has another name than the caller knows, or no notice to send.
            RunReport::Managed(..) | RunReport::Site(..) => {}
        }
        rows.finish(site, started_at_ms, result)?;

        if result.changes() == 0 && before.summary_due_at_ms.is_none() {
            unchanged_sites.push(site);
        } else {
            unchanged_sites.retain(|other| *other != site);
            effects.has_work_due = true;
        }
    }
    rows.save(write).await?;

    // Each result has made a summary due. Cancelling the empty ones here saves the leader a transaction for each.
    let are_all_cancelled = summary::skip_empty(write, &unchanged_sites).await?;
    effects.has_work_due |= !are_all_cancelled;
    Ok(effects)
}

/// Marks the items as gone that a message names, and returns how many have become so. `site` is the site's present name.
async fn mark_gone(
    write: &mut Write,
    message: &RunMessage,
    site: &str,
    names: &Names,
    rules: &Rules,
) -> Result<u64, DatabaseError> {
    let mut count = 0;
    let mut steps = Steps::new(message.gone.iter().cloned());
    while let Some(Step { mut update, .. }) = steps.next(write, rules).await? {
        update.follow_renames(names);
        count += update.leave(site, message.started_at_ms);
        update::save(write, update).await?;
    }
    Ok(count)
}
