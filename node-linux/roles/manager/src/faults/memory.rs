//! Keeps in the state file what a manager needs if the database is away, new or older after a restart.
//!
//! The file also shows whether the database has *gone back*, as after a restore from a backup. The *known change* is a
//! recent change that the manager has seen in the database, and is renewed about once a minute. After a restart, the
//! manager has the database look for that change. If it is missing, changes have been lost.

use std::{path::PathBuf, time::Duration};

use symphony_faults::{
    KnownReceivers, MailedFault,
    stages::{SOURCE_TIMEOUT, within},
};
use symphony_store::ChangeMark;
use tokio::time::Instant;

use super::{
    FaultWatch, Route,
    delivery::WaitingNotices,
    state_file::{State, StateFile},
};

/// Time between two updates of the file's known change. Each syncs the disk.
const CHANGE_EVERY: Duration = Duration::from_secs(60);

/// Reads the state file at the start, and keeps it up to date.
pub(super) struct Memory {
    watch: FaultWatch,
    file: Option<StateFile>,
    /// The change for the file. If the database lacks it after a restart, the database has gone back.
    known_change: Option<ChangeMark>,
    /// When `known_change` was read from the database; none if it comes from the file.
    change_read_at: Option<Instant>,
    /// The change of the file, until the database is open and can be searched for it.
    expected_change: Option<ChangeMark>,
}

impl Memory {
    pub(super) fn new(watch: FaultWatch, state_file: Option<PathBuf>) -> Self {
        let file = state_file.map(StateFile::new);
        Self { watch, file, known_change: None, change_read_at: None, expected_change: None }
    }

    /// Returns the state of the manager's previous run, and lets the manager use its receivers.
    pub(super) async fn read_file(&mut self) -> State {
        if let Some(file) = &mut self.file {
            file.read().await;
        }
        let state = self.file.as_ref().map(|file| file.state().clone()).unwrap_or_default();
        self.known_change = state.known_change;
        self.expected_change = state.known_change;

        let destinations = state.destinations.clone();
        let receivers = KnownReceivers { destinations, revision: state.revision, are_lost: false };
        self.watch.destinations.remembered.send_replace(Some(receivers));
        state
    }

    /// Lets the next save take the database's latest change, however recent the known one is.
    pub(super) fn expire_known_change(&mut self) {
        self.change_read_at = None;
    }

    /// Updates the state file.
    pub(super) async fn save(&mut self, unsaved_faults: Vec<MailedFault>, waiting: Vec<WaitingNotices>) {
        if self.file.is_none() {
            return;
        }
        let KnownReceivers { destinations, revision, .. } = self.watch.destinations.known();
        let mut state = State { unsaved_faults, waiting, ..State::default() };
        // Without receivers, the file would exist only for the known change. Such a manager may have no folder for it.
        if !destinations.is_empty() {
            self.check_known_change().await;
            state = State { destinations, revision, known_change: self.known_change, ..state };
        }

        if let Some(file) = &mut self.file {
            self.watch.route_errors.set(Route::StateFile, file.write(state).await.err());
        }
    }

    /// Checks that the database still has the known change, and takes its latest one. The database notes a loss, which then
    /// is the fault "Lost changes".
    async fn check_known_change(&mut self) {
        let is_recent = self.change_read_at.is_some_and(|at| at.elapsed() < CHANGE_EVERY);
        if is_recent && self.known_change.is_some() {
            return;
        }
        let Some(sources) = self.watch.sources() else { return };
        let database = &sources.pipeline.database;

        if let Some(change) = self.expected_change.take() {
            database.expect_change(change);
        }
        match within(SOURCE_TIMEOUT, Box::pin(database.check_for_rollback())).await {
            Ok(_) => {
                self.known_change = database.known_change();
                self.change_read_at = Some(Instant::now());
            }
            Err(error) => tracing::debug!(error, "cannot check whether the database has gone back"),
        }
    }
}
