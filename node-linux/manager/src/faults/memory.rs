//! Keeps the reported faults and the destinations through a restart.
//!
//! The database stores both. The manager's state file covers an outage of the database: it has a copy of the destinations, and
//! the reported faults as long as the database has not stored them. "The log" is this manager's log of faults in memory.

use std::path::PathBuf;

use symphony_pipeline::{
    faults::MailedFault,
    stages::{SOURCE_TIMEOUT, within},
};
use symphony_protocols::unix_time::now_ms;
use tokio::sync::watch;

use super::{
    FaultWatch, Route,
    state_file::{State, StateFile},
};
use crate::destinations::StoredDestinations;

/// The name under which the database keeps the faults that were reported.
const PREFERENCE: &str = "mailed_faults";

/// Copies faults between the log, the database and the state file.
pub(super) struct Memory {
    watch: FaultWatch,
    file: Option<StateFile>,
    /// Whether the faults of the database were read into the log at least once.
    is_restored: bool,
    /// Whether a fault, or the end of one, was reported and is not stored in the database yet.
    is_unsaved: bool,
}

impl Memory {
    pub(super) fn new(watch: FaultWatch, state_file: Option<PathBuf>) -> Self {
        Self { watch, file: state_file.map(StateFile::new), is_restored: false, is_unsaved: false }
    }

    /// Returns a receiver that signals new destinations.
    pub(super) fn changes(&self) -> watch::Receiver<Option<StoredDestinations>> {
        self.watch.destinations.stored.subscribe()
    }

    /// Returns the destinations of the database, or those of the file until the database has answered.
    pub(super) fn destinations(&self) -> StoredDestinations {
        let stored = self.watch.destinations.stored.borrow().clone();
        stored.or_else(|| Some(self.file.as_ref()?.state().destinations.clone())).unwrap_or_default()
    }

    /// Reads the faults of the state file into the log.
    pub(super) async fn read_file(&mut self) {
        let Some(file) = &mut self.file else { return };
        file.read().await;

        let unsaved = file.state().unsaved_faults.clone();
        self.is_unsaved = !unsaved.is_empty();
        self.watch.log.send_modify(|log| log.restore(unsaved));
    }

    /// Reads the reported faults from the database into the log: all of them at the start, and later only before a notice is
    /// due. Another manager may have sent that notice already.
    pub(super) async fn read_database(&mut self) {
        let Some(sources) = self.watch.sources() else { return };
        // While the database lacks this manager's latest notice, the database may list a fault that has ended.
        if self.is_restored && (self.is_unsaved || self.watch.log.borrow().due(now_ms()).is_empty()) {
            return;
        }
        let Ok(mailed) = within(SOURCE_TIMEOUT, sources.pipeline.database.preference(PREFERENCE)).await else { return };

        let mailed = mailed.unwrap_or_default();
        let is_restored = std::mem::replace(&mut self.is_restored, true);
        // The closure returns false so that the change signals nobody. Otherwise the reporter would wake itself.
        self.watch.log.send_if_modified(|log| {
            if is_restored {
                log.adopt(mailed);
            } else {
                log.restore(mailed);
            }
            false
        });
    }

    /// Notes that a fault or its end was reported, which [`Self::save`] must store.
    pub(super) fn note_change(&mut self) {
        self.is_unsaved = true;
    }

    /// Stores the reported faults in the database if they have changed, and updates the state file.
    pub(super) async fn save(&mut self) {
        let mailed = self.watch.log.borrow().mailed();
        // Before the database was read, this write would erase the faults that it has.
        if self.is_unsaved && self.is_restored {
            self.is_unsaved = !self.save_in_database(&mailed).await;
        }

        let unsaved_faults = if self.is_unsaved { mailed } else { Vec::new() };
        let state = State { destinations: self.destinations(), unsaved_faults };
        if let Some(file) = &mut self.file {
            self.watch.route_errors.set(Route::StateFile, file.write(state).await.err());
        }
    }

    /// Returns whether the faults are stored.
    async fn save_in_database(&self, mailed: &[MailedFault]) -> bool {
        let Some(sources) = self.watch.sources() else { return false };
        let Some(leader) = sources.pipeline.known_leader.current() else { return false };
        let saved = sources.pipeline.database.set_preference(&leader.token, PREFERENCE, &mailed);
        within(SOURCE_TIMEOUT, saved).await.is_ok()
    }
}
