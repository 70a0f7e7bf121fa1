//! Stores the messages about runs. Several share a transaction, and most of its statements.

use symphony_model::{
    alert::{Notice, Rules},
    notice::{KeyName, Presence, Subject},
    records::Token,
    run::RunMessage,
    schedule::SiteSchedule,
};
use symphony_protocols::sql::DatabaseError;

use crate::changes::history;
use crate::definitions::names;
use crate::items::update::{self, Step, Steps};
use crate::notices::lifecycle::{self, Observation};
use crate::query::value;
use crate::sites::runs::RunRows;
use crate::sites::summary;
use crate::store::Store;
use crate::watchlist::run::ProductRun;
use crate::work::schedule;
use crate::write::Write;

/// A message about a run, with what its result may cause.
pub enum RunReport<'a> {
    /// The notice is sent if the site has broken or recovered with this result.
    Site(&'a RunMessage, Option<Box<Notice>>),
    /// The result of a tracked product's check.
    Product(ProductRun<'a>),
}

/// The effects of some messages.
#[derive(Default)]
struct Effects {
    /// Number of the items that they have marked as gone.
    gone: u64,
    /// Whether a summary, an alert or a notice may be due now.
    has_news: bool,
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
        self.database.note_new_data();
        Ok(effects.gone)
    }

    /// Stores the results of runs that have found nothing new, and `schedules`, in one transaction. So a site whose result
    /// is lost is still due. A store at [rest](Store::rest) stays so.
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

        // After a failure, the check of the database's health must run.
        if !stored.as_ref().is_ok_and(|effects| !effects.has_news) {
            self.end_rest();
        }
        stored.map(|_| self.database.note_new_data())
    }
}

impl RunReport<'_> {
    fn message(&self) -> &RunMessage {
        match self {
            Self::Site(message, _) | Self::Product(ProductRun { message, .. }) => message,
        }
    }
}

async fn store(write: &mut Write, reports: &[RunReport<'_>], rules: &Rules) -> Result<Effects, DatabaseError> {
    let mut sent = Vec::new();
    for RunMessage { site, started_at_ms, .. } in reports.iter().map(RunReport::message) {
        value::check_key("site", site)?;
        sent.push((value::text(site), *started_at_ms));
    }
    let sent: Vec<_> = sent.iter().map(|(site, started_at_ms)| (site.as_str(), *started_at_ms)).collect();

    history::lock(write).await?;
    let names = names::for_messages(write, &sent).await?;
    let sites: Vec<_> = sent.iter().map(|(site, _)| names.present(site)).collect();
    let mut rows = RunRows::read(write, &sites).await?;

    let mut effects = Effects::default();
    let mut unchanged = Vec::new();
    for (report, site) in reports.iter().zip(sites) {
        let &RunMessage { started_at_ms, ref gone, ref result, .. } = report.message();
        if names.is_late(site, started_at_ms) {
            continue;
        }
        if !gone.is_empty() {
            // Alerts depend on the site's row, here and in the check of a product.
            rows.save(write).await?;
            let mut steps = Steps::new(gone.iter().cloned());
            while let Some(Step { mut update, .. }) = steps.next(write, rules).await? {
                update.follow_renames(&names);
                effects.gone += update.leave(site, started_at_ms);
                update::save(write, update).await?;
            }
        }
        rows.start(site, started_at_ms);

        let before = rows.get(site);
        let Some(result) = result else { continue };
        // The result is known, or a later run has ended.
        let Some(after) = before.finished(started_at_ms, result, write.now_ms) else { continue };
        match report {
            RunReport::Product(run) if run.site.name == site => {
                rows.save(write).await?;
                effects.has_news |= Box::pin(run.check(write, before.result_started_at_ms)).await?;
            }
            RunReport::Site(_, Some(notice)) => {
                let observation = Observation {
                    subject: Subject::Site { site: KeyName::new(site) },
                    at_ms: started_at_ms,
                    presence: after.presence(),
                    is_notified: before.presence() == Presence::Present,
                    notice: Some(notice),
                };
                effects.has_news |= lifecycle::observe(write, observation).await?.is_some();
            }
            RunReport::Product(_) | RunReport::Site(..) => {}
        }
        rows.finish(site, started_at_ms, result)?;

        if result.changes() == 0 && before.summary_due_at_ms.is_none() {
            unchanged.push(site);
        } else {
            unchanged.retain(|other| *other != site);
            effects.has_news = true;
        }
    }
    rows.save(write).await?;
    effects.has_news |= !summary::skip_empty(write, &unchanged).await?;
    Ok(effects)
}
