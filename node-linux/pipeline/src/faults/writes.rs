//! Decides whether the leader's writes succeed. Health checks, the monitor, the pages and the notices all take this answer.
//!
//! The leader notes the result of each write of items, runs, files and lists. After a failure, and when it is promoted, it makes
//! a *trial*: it stores an item of its own, and rolls that back.
//!
//! | the trial | what that means | the fault ends |
//! |---|---|---|
//! | fails | Any message would fail, so none is blamed. | when a trial passes |
//! | passes | The failed write's content may be the cause. | when such a write succeeds, or 45 s after the last failure |
//!
//! For example, another client locks the table `items` at 0 s. A batch fails at 10 s, and so does a trial every two seconds. The
//! lock ends at 60 s, and the fault by 62 s, even if nobody writes again.
//!
//! A trial also passes on a full disk, because small rows still fit. So only a real write ends that fault.

use std::{collections::BTreeMap, time::Duration};

use tokio::time::Instant;

/// Time within which a manager repeats a failed write. It fetches files every 30 seconds.
const REPEAT_TIME: Duration = Duration::from_secs(45);

/// What a write stores. One kind can fail while the others succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WriteKind {
    /// A batch of items.
    Items,
    /// Messages about runs.
    Runs,
    /// A file.
    File,
    /// Rows of a price list.
    List,
}

/// Why a write has failed.
#[derive(Clone, Debug)]
pub struct WriteFailure {
    /// The database's error.
    pub error: String,
    /// Whether the database's disk is full.
    pub lacks_room: bool,
    /// When the write has failed.
    pub at: Instant,
}

/// What one leader knows of its writes.
#[derive(Debug)]
pub struct WriteHealth {
    /// The error of the latest trial.
    obstacle: Option<String>,
    /// The latest write of each kind, if it has failed.
    failures: BTreeMap<WriteKind, WriteFailure>,
    /// When any write has last failed.
    failed_at: Option<Instant>,
    wants_trial: bool,
}

impl Default for WriteHealth {
    /// Returns the state of a new leader. It begins with a trial, so that a failover ends no fault that is still there.
    fn default() -> Self {
        Self { obstacle: None, failures: BTreeMap::new(), failed_at: None, wants_trial: true }
    }
}

impl WriteHealth {
    /// Notes a write that was committed.
    pub fn note_success(&mut self, kind: WriteKind, now: Instant) {
        self.failures.retain(|other, failure| *other != kind && is_recent(failure.at, now));
        // If real items are stored and none fails, the trial's own item is at fault.
        if kind == WriteKind::Items && !self.failed_at.is_some_and(|at| is_recent(at, now)) {
            self.obstacle = None;
        }
    }

    /// Notes a write that has failed.
    pub fn note_failure(&mut self, kind: WriteKind, failure: WriteFailure) {
        self.failed_at = Some(failure.at);
        self.failures.insert(kind, failure);
        self.wants_trial = true;
    }

    /// Returns whether a trial is due. The caller then makes it, and passes the result to [`Self::note_trial`].
    pub fn begin_trial(&mut self) -> bool {
        std::mem::take(&mut self.wants_trial) || self.obstacle.is_some()
    }

    /// Notes the result of a trial.
    pub fn note_trial(&mut self, result: Result<(), String>) {
        if self.obstacle.is_some() && result.is_ok() {
            // The obstacle explains the failed writes, and it is gone.
            self.failures.retain(|_, failure| failure.lacks_room);
        }
        self.obstacle = result.err();
    }

    /// Returns the error that any message would meet.
    #[must_use]
    pub fn obstacle(&self) -> Option<String> {
        self.obstacle.clone()
    }

    /// Returns the error of a write that has failed, and has not succeeded since.
    #[must_use]
    pub fn unresolved(&self, now: Instant) -> Option<String> {
        let counts = |failure: &WriteFailure| failure.lacks_room || is_recent(failure.at, now);
        let (kind, failure) = self.failures.iter().find(|(_, failure)| counts(failure))?;
        let noun = match kind {
            WriteKind::Items => "item",
            WriteKind::Runs => "run",
            WriteKind::File => "file",
            WriteKind::List => "list",
        };
        Some(format!("{}; no {noun} was stored since", failure.error))
    }
}

fn is_recent(at: Instant, now: Instant) -> bool {
    now - at < REPEAT_TIME
}

#[cfg(test)]
mod tests {
    use super::{WriteKind::*, *};

    const SECOND: Duration = Duration::from_secs(1);

    /// Returns a leader whose first trial has passed, and whose write has then failed.
    fn after_failure(kind: WriteKind, lacks_room: bool, at: Instant) -> WriteHealth {
        let mut health = WriteHealth::default();
        assert!(health.begin_trial());
        health.note_trial(Ok(()));
        assert!(!health.begin_trial(), "a healthy leader makes one trial");

        health.note_failure(kind, WriteFailure { error: "why".into(), lacks_room, at });
        assert!(health.begin_trial());
        health
    }

    #[test]
    fn an_obstacle_lasts_without_further_writes_and_ends_without_them() {
        let start = Instant::now();
        let mut health = after_failure(Items, false, start);
        health.note_trial(Err("locked".into()));
        health.note_success(Runs, start + 100 * REPEAT_TIME);
        assert!(health.obstacle().is_some() && health.begin_trial());

        let mut health = after_failure(Items, false, start);
        health.note_trial(Err("locked".into()));
        health.note_trial(Ok(()));
        assert_eq!([health.obstacle(), health.unresolved(start)], [None, None]);
    }

    #[test]
    fn stored_items_end_an_obstacle_only_when_none_fails() {
        let start = Instant::now();
        let mut health = after_failure(Items, false, start);
        health.note_trial(Err("locked".into()));
        health.note_success(Items, start + SECOND);
        assert!(health.obstacle().is_some());
        health.note_success(Items, start + REPEAT_TIME);
        assert!(health.obstacle().is_none());
    }

    #[test]
    fn a_failure_that_the_trial_does_not_meet_excuses_no_message_and_lasts_while_it_is_repeated() {
        let start = Instant::now();
        let mut health = after_failure(File, false, start);
        health.note_trial(Ok(()));
        health.note_success(Items, start + SECOND);
        assert!(health.obstacle().is_none() && health.unresolved(start + 30 * SECOND).is_some());
        assert_eq!(health.unresolved(start + REPEAT_TIME), None);

        health.note_success(File, start + SECOND);
        assert_eq!(health.unresolved(start + SECOND), None);
    }

    #[test]
    fn a_full_disk_lasts_until_something_is_stored() {
        let start = Instant::now();
        let next_day = start + 86_400 * SECOND;
        let mut health = after_failure(Items, true, start);
        health.note_trial(Err("full".into()));
        health.note_trial(Ok(()));
        assert!(health.unresolved(next_day).is_some());
        health.note_success(File, next_day);
        assert_eq!(health.unresolved(next_day), None);
    }
}
