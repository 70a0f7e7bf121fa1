//! Remembers which changes the database has confirmed to this process, so that `rollback` can notice if they are lost.
//!
//! A database that goes back loses its latest commits. So it is enough to remember the last change of each unbroken
//! sequence of ids: if any change of the sequence is lost, that one is.
//!
//! Such a remembered change is a *mark*. If this process has committed the changes 1 to 5 and 9 to 12, its marks are 5 and
//! 12.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Most marks that wait for a check. A process that never checks forgets the oldest.
const MARKS_MAX: usize = 64;

/// Identifies a change. After a rollback, its id alone may belong to another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ChangeMark {
    pub(crate) id: i64,
    pub(crate) stored_at_ms: i64,
}

/// The changes of one transaction.
#[derive(Clone, Copy)]
pub(crate) struct AddedChanges {
    pub(crate) first_id: i64,
    pub(crate) last: ChangeMark,
}

/// The marks that the next check must find, the oldest first. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct ConfirmedChanges(Arc<Mutex<Vec<ChangeMark>>>);

impl ConfirmedChanges {
    /// Notes a commit of this process.
    pub(crate) fn note_commit(&self, added: AddedChanges) {
        let mut marks = self.lock();
        // The commit continues the sequence, so the database still had the previous change.
        marks.pop_if(|previous| previous.id + 1 == added.first_id);
        if marks.len() == MARKS_MAX {
            marks.remove(0);
        }
        marks.push(added.last);
    }

    /// Notes a change that an earlier run of this process has read.
    pub(crate) fn restore(&self, mark: ChangeMark) {
        self.lock().insert(0, mark);
    }

    /// Returns the marks that need a check.
    pub(crate) fn marks(&self) -> Vec<ChangeMark> {
        self.lock().clone()
    }

    /// Replaces the `checked` marks by the `latest` change that the check has read. The marks of commits during the check
    /// stay.
    pub(crate) fn replace(&self, checked: &[ChangeMark], latest: Option<ChangeMark>) {
        let mut marks = self.lock();
        marks.retain(|mark| !checked.contains(mark) && Some(*mark) != latest);
        marks.splice(..0, latest);
    }

    fn lock(&self) -> MutexGuard<'_, Vec<ChangeMark>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commit(confirmed: &ConfirmedChanges, first_id: i64, last_id: i64) {
        confirmed.note_commit(AddedChanges { first_id, last: ChangeMark { id: last_id, stored_at_ms: 0 } });
    }

    fn ids(confirmed: &ConfirmedChanges) -> Vec<i64> {
        confirmed.marks().iter().map(|mark| mark.id).collect()
    }

    #[test]
    fn a_commit_after_a_rollback_does_not_replace_the_mark_of_the_lost_one() {
        let confirmed = ConfirmedChanges::default();
        commit(&confirmed, 1, 3);
        commit(&confirmed, 4, 9);
        assert_eq!(ids(&confirmed), [9]);
        commit(&confirmed, 4, 20);
        assert_eq!(ids(&confirmed), [9, 20]);
    }

    #[test]
    fn a_commit_during_a_check_waits_for_the_next_one() {
        let confirmed = ConfirmedChanges::default();
        commit(&confirmed, 1, 3);
        let checked = confirmed.marks();
        commit(&confirmed, 4, 9);
        confirmed.replace(&checked, checked.first().copied());
        assert_eq!(ids(&confirmed), [3, 9]);
    }
}
