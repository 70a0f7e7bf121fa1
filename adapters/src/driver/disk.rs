//! Saves the states that a node gives with [`symphony_raft::Output::Save`].
//!
//! Another thread writes, so a slow disk never delays a heartbeat. There is one write at a time, and it takes the
//! latest state, so an older state never replaces a newer one.

use std::{future::pending, time::Duration};

use symphony_raft::Instant;
use thiserror::Error;
use tokio::task::{JoinError, JoinHandle, spawn_blocking};

use crate::{
    backoff::Backoff,
    store::{State, Store, StoreError},
};

/// Backoff after a failed write.
const RETRY_MIN: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(5);

/// How often a leader tests its disk by writing its state again. Its state rarely changes while it leads, so it would
/// not notice a dead disk, but could not take part in the next election.
const TEST_INTERVAL: Duration = Duration::from_secs(2);

/// How often any other node checks its disk. It writes only if the file no longer seems writable, which spares flash.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The state file of a running node.
pub(super) struct Disk {
    writer: Writer,
    /// The latest state that the node has given.
    latest: Option<State>,
    /// Whether `latest` still has to be written: it is new, or the last write has failed.
    is_unsaved: bool,
    /// No write starts before this time, because an earlier one has failed.
    retry_at: Instant,
    backoff: Backoff,
    /// When the disk has last passed a write or a check.
    tested_at: Instant,
}

/// Why a state was not saved.
#[derive(Debug, Error)]
pub(super) enum SaveError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Panic(#[from] JoinError),
}

/// The store, which another thread has during a write.
enum Writer {
    Idle(Store),
    Writing(JoinHandle<(Store, Result<State, StoreError>)>),
    /// The thread that had the store has panicked.
    Lost,
}

impl Disk {
    pub(super) fn new(store: Store) -> Self {
        Self {
            writer: Writer::Idle(store),
            latest: None,
            is_unsaved: false,
            retry_at: Instant::MIN,
            backoff: Backoff::new(RETRY_MIN, RETRY_MAX),
            tested_at: Instant::MIN,
        }
    }

    /// Takes a state to save. It replaces one that still waits.
    pub(super) fn save(&mut self, state: State) {
        self.latest = Some(state);
        self.is_unsaved = true;
    }

    /// Returns when the next write or check is due; [`Instant::MAX`] if none is, or while one is running.
    pub(super) fn next_write(&self, is_leader: bool) -> Instant {
        match (&self.writer, &self.latest) {
            (Writer::Idle(_), Some(_)) if self.is_unsaved => self.retry_at,
            (Writer::Idle(_), Some(_)) if is_leader => self.tested_at + TEST_INTERVAL.into(),
            (Writer::Idle(_), Some(_)) => self.tested_at + CHECK_INTERVAL.into(),
            _ => Instant::MAX,
        }
    }

    /// Starts a write or a check if one is due.
    pub(super) fn write_if_due(&mut self, now: Instant, is_leader: bool) {
        let Some(state) = self.latest.as_ref().filter(|_| self.next_write(is_leader) <= now).cloned() else { return };
        let must_write = self.is_unsaved || is_leader;
        self.writer = match std::mem::replace(&mut self.writer, Writer::Lost) {
            Writer::Idle(mut store) => Writer::Writing(spawn_blocking(move || {
                let result = if must_write || !store.seems_writable() { store.save(&state) } else { Ok(()) };
                (store, result.map(|()| state))
            })),
            other => other,
        };
    }

    /// Waits for the end of the running write, and returns the state that is saved. Waits for ever if no write is
    /// running. It is safe to cancel.
    pub(super) async fn written(&mut self, now: impl Fn() -> Instant) -> Result<State, SaveError> {
        let Writer::Writing(write) = &mut self.writer else { return pending().await };
        let joined = write.await;
        self.writer = Writer::Lost;
        let (store, result) = joined?;
        self.writer = Writer::Idle(store);
        match &result {
            Ok(state) => {
                // The node repeats its state during a slow write. Writing it twice would delay the next vote.
                self.is_unsaved = self.latest.as_ref() != Some(state);
                self.backoff.reset();
                self.tested_at = now();
            }
            Err(_) => {
                self.is_unsaved = true;
                self.retry_at = now() + self.backoff.next_wait_without_jitter().into();
            }
        }
        Ok(result?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Instant = Instant::from_secs(1);

    /// Returns a disk that is writing the state of `salt`.
    fn writing(folder: &tempfile::TempDir, salt: u8) -> Disk {
        let mut disk = Disk::new(Store::open(&folder.path().join("node.state")).unwrap().0);
        disk.save(State::with_value([salt; 8]));
        disk.write_if_due(NOW, false);
        disk
    }

    #[tokio::test]
    async fn a_follower_tests_its_disk_with_a_write_only_when_it_cannot_open_its_file() {
        let folder = tempfile::tempdir().unwrap();
        let mut disk = writing(&folder, 1);
        disk.written(|| NOW).await.unwrap();

        let mut check_changes = async |file| {
            let before = std::fs::read(file).unwrap();
            disk.write_if_due(NOW + CHECK_INTERVAL.into(), false);
            disk.written(|| NOW).await.unwrap();
            std::fs::read(file).unwrap() != before
        };
        let [file, moved] = ["node.state", "moved"].map(|name| folder.path().join(name));
        assert!(!check_changes(&file).await);
        std::fs::rename(&file, &moved).unwrap();
        assert!(check_changes(&moved).await);
    }

    #[tokio::test]
    async fn a_state_that_is_repeated_during_its_write_is_written_once() {
        let folder = tempfile::tempdir().unwrap();
        let mut disk = writing(&folder, 1);
        disk.save(State::with_value([1; 8]));
        assert_eq!(disk.written(|| NOW).await.unwrap(), State::with_value([1; 8]));
        assert_eq!(disk.next_write(false), NOW + CHECK_INTERVAL.into());
        assert_eq!(disk.next_write(true), NOW + TEST_INTERVAL.into());
    }

    #[tokio::test]
    async fn the_latest_state_that_arrives_during_a_write_is_written_next() {
        let folder = tempfile::tempdir().unwrap();
        let mut disk = writing(&folder, 1);
        for salt in [2, 3] {
            disk.save(State::with_value([salt; 8]));
            disk.write_if_due(NOW, false);
        }
        assert_eq!(disk.written(|| NOW).await.unwrap(), State::with_value([1; 8]));
        assert!(disk.next_write(false) <= NOW);
        disk.write_if_due(NOW, false);
        assert_eq!(disk.written(|| NOW).await.unwrap(), State::with_value([3; 8]));
    }
}
