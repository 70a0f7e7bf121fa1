//! Keeps in the state file what a manager needs if the database is away after a restart.

use std::path::PathBuf;

use symphony_pipeline::faults::MailedFault;

use super::{
    FaultWatch, Route,
    state_file::{State, StateFile},
};
use crate::destinations::StoredDestinations;

/// Reads the state file at the start, and keeps it up to date.
pub(super) struct Memory {
    watch: FaultWatch,
    file: Option<StateFile>,
}

impl Memory {
    pub(super) fn new(watch: FaultWatch, state_file: Option<PathBuf>) -> Self {
        Self { watch, file: state_file.map(StateFile::new) }
    }

    /// Returns the destinations of the database, or those of the file until the database has answered.
    pub(super) fn destinations(&self) -> StoredDestinations {
        let stored = self.watch.destinations.stored.borrow().clone();
        stored.or_else(|| Some(self.file.as_ref()?.state().destinations.clone())).unwrap_or_default()
    }

    /// Returns the state of the manager's previous run.
    pub(super) async fn read_file(&mut self) -> State {
        let Some(file) = &mut self.file else { return State::default() };
        file.read().await;
        file.state().clone()
    }

    /// Updates the state file.
    pub(super) async fn save(&mut self, unsaved_faults: Vec<MailedFault>) {
        let state = State { destinations: self.destinations(), unsaved_faults };
        if let Some(file) = &mut self.file {
            self.watch.route_errors.set(Route::StateFile, file.write(state).await.err());
        }
    }
}
