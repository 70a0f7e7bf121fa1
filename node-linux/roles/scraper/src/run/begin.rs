//! Begins a run: reads the state of its site, reports its start, and publishes the items that an earlier run has left.

use std::{io, sync::Arc};

use symphony_adapters::{task, unix_time::now_ms};
use symphony_model::work::Routine;

use super::{SiteRunner, baseline::Compared, route::RunKind};
use crate::{
    publish::{
        items::{BATCH_LEN_MAX, Publisher},
        run_messages::RunReporter,
    },
    state::{
        backlog::Backlog, journal::Journal, known_pages::Addresses, ledger::Ledger, pending_removals,
        reader_upgrade::ReaderUpgrade, routes::RouteHistory, run_start, seen, seen_time,
    },
};

/// A run that is ready to crawl.
pub(super) struct Begun {
    pub(super) opened: Opened,
    /// None if the ledger could not be compared with the database.
    pub(super) compared: Option<Compared>,
    pub(super) kind: RunKind,
}

/// The state of a site at the start of a run.
pub(super) struct Opened {
    pub(super) journal: Journal,
    pub(super) ledger: Ledger,
    pub(super) upgrade: ReaderUpgrade,
    pub(super) history: RouteHistory,
    /// The URLs of the known items. Empty unless the crawl looks for items by itself.
    pub(super) addresses: Addresses,
    /// Where a limit has cut the previous run. Empty unless the crawl looks for items by itself.
    pub(super) backlog: Backlog,
    /// The job's `routine`. None if items or removals are pending, or if this machine's clock disagrees with the database's.
    pub(super) routine: Option<Routine>,
}

impl SiteRunner {
    /// Does all that comes before the crawl. Returns none if the run was stopped.
    pub(super) async fn begin(&self, mut reporter: Option<&mut RunReporter<'_>>) -> io::Result<Option<Begun>> {
        let stop = &self.job.stop;
        if self.is_large && stop.run_until_cancelled(self.job.budget.enlarge()).await.is_none() {
            return Ok(None);
        }

        let (mut opened, removals) = self.open().await?;
        let baseline = self.baseline();
        let kind = RunKind::new(opened.routine.as_ref(), self.shared.broker.server().is_some());
        if let Some(reporter) = &mut reporter {
            reporter.restart(opened.ledger.run_start_ms);
            reporter.removals = removals;
            // With a leader, `Baseline::adopt` publishes the start of a full run, and a quiet run needs none yet.
            if baseline.is_none() || kind == RunKind::Routine {
                reporter.try_start(stop).await;
            }
        }

        let had_pending = !opened.ledger.pending.is_empty();
        if !self.send_pending(&self.publisher(reporter.as_deref()), &mut opened).await? {
            return Ok(None);
        }

        let mut compared = None;
        if let Some((baseline, reporter)) = baseline.zip(reporter) {
            if had_pending {
                // The start must follow these items in the queue.
                self.start_after(0, &mut opened, reporter).await?;
            }
            let Some(adopted) = stop.run_until_cancelled(baseline.adopt(&mut opened, reporter)).await else {
                return Ok(None);
            };
            compared = adopted?;
        }
        Ok(Some(Begun { opened, compared, kind }))
    }

    /// Reads the state of the site, and notes the start of a run.
    async fn open(&self) -> io::Result<(Opened, pending_removals::PendingRemovals)> {
        let folder = self.folder.clone();
        let plan = Arc::clone(&self.plan);
        let routine = self.job.routine.clone();
        let is_from_file = self.job.is_from_file;
        task::blocking(move || {
            std::fs::create_dir_all(&folder)?;
            // The journal comes first, because it refuses a folder of a later format.
            let (journal, mut ledger) = Journal::open(&folder)?;
            if !is_from_file {
                seen_time::undo_rounding(&mut ledger, now_ms());
            }
            let removals = pending_removals::read(&folder)?;

            let routine = routine.filter(|_| removals.is_empty());
            let routine_start_ms = routine.as_ref().and_then(|it| run_start::for_routine(it, &ledger, now_ms()));
            ledger.run_start_ms = match routine_start_ms {
                Some(start_ms) => start_ms,
                None => run_start::advance(&folder, &ledger, now_ms())?,
            };
            let routine = routine.filter(|_| routine_start_ms.is_some());

            let upgrade = ReaderUpgrade::open(folder.join("pages"), plan.fingerprint, &ledger)?;
            let history = RouteHistory::read(&folder)?;
            let addresses = if plan.explores() { seen::addresses(&folder)? } else { Addresses::new() };
            let backlog = if plan.explores() { Backlog::read(&folder, &plan)? } else { Backlog::default() };
            Ok((Opened { journal, ledger, upgrade, history, addresses, backlog, routine }, removals))
        })
        .await?
    }

    /// Moves the start of the run to after `at_ms`, and after its start so far.
    pub(super) async fn start_after(
        &self,
        at_ms: i64,
        opened: &mut Opened,
        reporter: &mut RunReporter<'_>,
    ) -> io::Result<()> {
        let folder = self.folder.clone();
        let now_ms = now_ms().saturating_add(opened.ledger.clock_offset_ms.unwrap_or(0));
        let earliest_ms = now_ms.max(at_ms.saturating_add(1));
        let advance = move || run_start::advance(&folder, &Ledger::default(), earliest_ms);
        opened.ledger.run_start_ms = task::blocking(advance).await??;
        reporter.restart(opened.ledger.run_start_ms);
        Ok(())
    }

    /// Starts the run again by the database's clock, if its own times are far from that. Returns whether it has.
    pub(super) async fn adopt_database_clock(
        &self,
        database_now_ms: i64,
        ledger: &mut Ledger,
        reporter: &mut RunReporter<'_>,
    ) -> io::Result<bool> {
        let own_now_ms = now_ms();
        let is_needed = run_start::needs_database_clock(ledger.run_start_ms, own_now_ms, database_now_ms);
        if !is_needed || ledger.clock_offset_ms.is_some() {
            return Ok(false);
        }

        let start_ms = database_now_ms.saturating_add(1);
        let folder = self.folder.clone();
        task::blocking(move || run_start::write(&folder, start_ms)).await??;
        ledger.run_start_ms = start_ms;
        ledger.clock_offset_ms = Some(database_now_ms.saturating_sub(own_now_ms));
        reporter.restart(start_ms);
        Ok(true)
    }

    /// Publishes items that an earlier run did not see confirmed. Returns false if the run was stopped first.
    async fn send_pending(&self, publisher: &Publisher<'_>, opened: &mut Opened) -> io::Result<bool> {
        let pending: Vec<_> = opened.ledger.pending.values().cloned().collect();
        self.meter.waiting(pending.len());
        for batch in pending.chunks(BATCH_LEN_MAX) {
            tracing::info!(site = self.plan.name, items = batch.len(), "sending what an earlier run left over");
            let mut confirmations = Vec::new();
            if !publisher.publish(&mut opened.journal, batch, &mut confirmations).await? {
                return Ok(false);
            }
            for confirmation in confirmations {
                opened.ledger.confirm(confirmation);
            }
        }
        Ok(true)
    }
}
