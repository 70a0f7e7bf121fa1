//! Stores the messages about runs, with the wording of the notices that they may cause.

use std::collections::BTreeMap;

use symphony_model::{
    alert::Recipients,
    notice::{KeyName, Subject},
    records::Token,
    run::{RunMessage, RunResult},
    schedule::SiteSchedule,
};
use symphony_store::{DatabaseError, RunReport, Store};

use crate::{alerting::Alerting, application::SiteManager, definitions::Defined};

/// Stores messages for the leader with the token `fence`.
pub(crate) struct RunWriter<'a> {
    pub(crate) database: &'a Store,
    pub(crate) alerting: &'a Alerting,
    pub(crate) manager: &'a dyn SiteManager,
    pub(crate) defined: &'a Defined,
    pub(crate) fence: &'a Token,
}

impl RunWriter<'_> {
    /// Stores messages of the queue, and returns the number of items that they mark as gone.
    pub(crate) async fn store(&self, messages: &[RunMessage]) -> Result<u64, DatabaseError> {
        let Self { database, defined, fence, .. } = self;

        // The unread items of a result are compared with the site's previous result, which must be stored by then. So a
        // message with unread items begins a new transaction.
        let mut gone = 0;
        let parts: Vec<_> = messages.chunk_by(|_, next| result_with_unread_items(next).is_none()).collect();
        for part in parts {
            if let Some(first) = part.first()
                && let Some(result) = result_with_unread_items(first)
                && let name = defined.present_name(&first.site)
                && !defined.is_managed(name)
            {
                self.report_unread(name, first.started_at_ms, result).await?;
            }
            gone += database.store_runs(fence, &self.reports(part), &defined.rules).await?;
        }
        Ok(gone)
    }

    /// See [`Store::store_unchanged_runs`].
    pub(crate) async fn store_unchanged(
        &self,
        messages: &[RunMessage],
        schedules: &[&SiteSchedule],
    ) -> Result<(), DatabaseError> {
        let Self { database, defined, fence, .. } = self;
        database.store_unchanged_runs(fence, &self.reports(messages), &defined.rules, schedules).await
    }

    fn reports<'a>(&'a self, messages: &'a [RunMessage]) -> Vec<RunReport<'a>> {
        let Self { alerting, manager, defined, .. } = self;
        let report = |message: &'a RunMessage| {
            let Some(result) = &message.result else { return RunReport::Site(message, None) };
            if let Some(managed) = manager.result(message, defined, alerting.notices()) {
                return RunReport::Managed(message, managed);
            }
            let notice = alerting.notices().site_condition(defined.present_name(&message.site), result);
            RunReport::Site(message, Some(Box::new(notice)))
        };
        messages.iter().map(report).collect()
    }

    /// Reports the watched items, and the items of start pages, that this run has failed to read and the run before has not.
    ///
    /// A repeated message causes no second notice, because each notice has a key.
    async fn report_unread(&self, site: &str, started_at_ms: i64, result: &RunResult) -> Result<(), DatabaseError> {
        let Self { database, alerting, fence, .. } = self;
        let before = database.site_runs(site).await?.unwrap_or_default();
        // This result, or that of a later run, is stored already. The new state is discarded, so its time can be 0.
        if before.finished(started_at_ms, result, 0).is_none() {
            return Ok(());
        }
        let unread = before.newly_unread(result);
        let mut by_recipient: BTreeMap<String, (Recipients, Vec<String>)> = BTreeMap::new();
        for item in unread.iter().filter(|item| item.is_start) {
            // The empty name stands for the usual recipients.
            by_recipient.entry(String::new()).or_default().1.push(item.id.clone());
        }
        for watch in database.watches_of(&unread.iter().map(|item| item.id.as_str()).collect::<Vec<_>>()).await? {
            by_recipient
                .entry(watch.recipient.clone())
                .or_insert((watch.recipients(), Vec::new()))
                .1
                .push(watch.item_id);
        }
        for (recipient, (channel, ids)) in by_recipient.into_values().enumerate() {
            let items = database.items_with_ids(&ids).await?;
            let items: Vec<_> = items.iter().collect();
            if !items.is_empty() {
                let subject = Subject::UnreadItems { site: KeyName::new(site), recipient };
                let notice = alerting.notices().unread_items(site, &items, result);
                database.begin_problem(fence, &subject, started_at_ms, &notice, channel).await?;
            }
        }
        Ok(())
    }
}

fn result_with_unread_items(message: &RunMessage) -> Option<&RunResult> {
    message.result.as_ref().filter(|result| !result.unread.is_empty())
}
