//! Keeps the reported faults and the destinations through a restart.
//!
//! The database has both. The state file has a copy of the destinations, and the faults that the database has not taken.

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

pub(super) struct Memory {
    watch: FaultWatch,
    file: Option<StateFile>,
    /// Whether the log has the faults of the database.
    is_restored: bool,
    /// Whether the log has reported faults or ends that the database lacks.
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

    /// Gives the log the faults of the state file.
    pub(super) async fn read_file(&mut self) {
        let Some(file) = &mut self.file else { return };
        file.read().await;

        let unsaved = file.state().unsaved_faults.clone();
        self.is_unsaved = !unsaved.is_empty();
        self.watch.log.send_modify(|log| log.restore(unsaved));
    }

    /// Gives the log the faults of the database: all at the start, and later those that it is about to report.
    pub(super) async fn read_database(&mut self) {
        let Some(sources) = self.watch.sources() else { return };
        // While the database lacks this manager's latest notice, it may list a fault that has ended.
        if self.is_restored && (self.is_unsaved || self.watch.log.borrow().due(now_ms()).is_empty()) {
            return;
        }
        let Ok(mailed) = within(SOURCE_TIMEOUT, sources.pipeline.database.preference(PREFERENCE)).await else { return };

        let mailed = mailed.unwrap_or_default();
        let is_restored = std::mem::replace(&mut self.is_restored, true);
        // Without a signal, because the reporter would wake itself.
        self.watch.log.send_if_modified(|log| {
            if is_restored {
                log.adopt(mailed);
            } else {
                log.restore(mailed);
            }
            false
        });
    }

    /// Notes that the log has reported something.
    pub(super) fn note_change(&mut self) {
        self.is_unsaved = true;
    }

    /// Stores what has changed.
    pub(super) async fn save(&mut self) {
        let mailed = self.watch.log.borrow().mailed();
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
