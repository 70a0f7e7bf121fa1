//! Decides what becomes of a price list.

use crate::{
    feed::{ListState, link::feed_of_path},
    run::{RunFinding, RunResult},
};
use serde::Deserialize;

use super::{ListEffect, ReceivedList};

/// Most newer lists that a late list with `changes_only` is compared with.
const NEWER_LISTS_MAX: usize = 100;

/// Most problems and warnings that the page of sites shows.
const FINDINGS_MAX: usize = 10;

/// The place of a list among those of its feed.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct ListVersion {
    /// Id of the list.
    pub id: i64,
    /// Where it stands.
    pub state: ListState,
    /// The place of its file among all that have arrived. A later one has a higher number, whatever any clock says.
    pub arrival_order: i64,
    /// Whether retention has kept its file.
    pub has_file: bool,
    /// Whether it has only the items that have changed, so that no other list replaces it.
    pub changes_only: bool,
}

impl ListVersion {
    /// Returns the stored lists of the `feed` that are newer.
    pub fn newer<'a>(&'a self, feed: &'a [Self]) -> impl Iterator<Item = &'a Self> {
        let stored = feed.iter().filter(|other| matches!(other.state, ListState::Storing | ListState::Stored));
        stored.filter(|other| other.is_newer_than(self))
    }

    /// Returns whether the list has arrived after another one of its feed.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        (self.arrival_order, self.id) > (other.arrival_order, other.id)
    }

    /// Returns whether a newer list of the `feed` is stored.
    pub fn has_newer(&self, feed: &[Self]) -> bool {
        self.newer(feed).next().is_some()
    }

    /// Returns whether the list comes too late, because a newer one is stored.
    ///
    /// A list of changes still counts if all newer lists are lists of changes whose files are kept, and there are at
    /// most `NEWER_LISTS_MAX`. They can then be read again, to tell which values they have set.
    pub fn is_outdated(&self, feed: &[Self]) -> bool {
        let is_comparable = |(place, other): (usize, &Self)| {
            self.changes_only && other.changes_only && other.has_file && place < NEWER_LISTS_MAX
        };
        !self.newer(feed).enumerate().all(is_comparable)
    }

    /// Returns whether the list is read again when the settings of its feed change.
    pub fn follows_settings(&self, feed: &[Self]) -> bool {
        self.has_file
            && match self.state {
                ListState::Storing | ListState::Outdated | ListState::Dismissed => false,
                ListState::Stored => !self.has_newer(feed),
                ListState::Waiting | ListState::Held | ListState::Accepted | ListState::Refused => {
                    !self.is_outdated(feed)
                }
            }
    }

    /// Returns whether the list is stored, still gives some items their values, and can be read again.
    pub fn is_in_force(&self, feed: &[Self]) -> bool {
        self.state == ListState::Stored && self.has_file && !self.is_outdated(feed)
    }

    /// Returns whether the list waits for an operator in vain, because a newer one is stored.
    pub fn is_overtaken(&self, feed: &[Self]) -> bool {
        matches!(self.state, ListState::Held | ListState::Refused) && self.is_outdated(feed)
    }

    /// Returns whether the list can be deleted. The newest stored one without a file stays, to keep older ones out.
    pub fn is_forgotten(&self, feed: &[Self]) -> bool {
        !self.has_file
            && match self.state {
                ListState::Refused | ListState::Outdated | ListState::Dismissed => true,
                ListState::Stored => self.newer(feed).any(|other| !other.has_file || !other.changes_only),
                ListState::Waiting | ListState::Held | ListState::Accepted | ListState::Storing => false,
            }
    }
}

impl ReceivedList {
    /// Returns whether the list lacks more than half of the feed's items, although they are expected to stay.
    pub fn lacks_most_items(&self) -> bool {
        !self.settings.rows_come_and_go && self.effect.missing > self.effect.before / 2
    }

    /// Returns whether a list that is not read yet must be compared with the last one. One that was stored before is read
    /// again because of new settings or its dates, and these are meant to change it.
    pub fn needs_comparison(&self) -> bool {
        let was_stored = self.started_at_ms > 0 && self.report.refusal.is_none() && self.doubts.is_empty();
        self.state == ListState::Waiting && !was_stored
    }

    /// Returns when a date in the list changes its items, as at the end of a sale.
    pub fn valid_until_ms(&self) -> Option<i64> {
        self.report.reading.as_ref()?.valid_until_ms
    }

    /// Returns the time with which its dates are compared. A list that is partly stored is completed as it was begun.
    pub fn reading_time_ms(&self, now_ms: i64) -> i64 {
        let until_ms = self.valid_until_ms().filter(|_| self.state == ListState::Storing);
        until_ms.map_or(now_ms, |until_ms| now_ms.min(until_ms - 1))
    }

    /// Returns whether the list was fetched from the `url` of its feed, or uploaded for that feed.
    pub fn is_from_link(&self) -> bool {
        feed_of_path(&self.path).is_some()
    }

    /// Returns the result of the feed's run that this list is.
    pub fn run_result(&self, finished_at_ms: i64) -> RunResult {
        let Self { report, effect: ListEffect { new, changed, gone, .. }, .. } = self;
        let finding = |broken, text: String| RunFinding { broken, text: format!("{}: {text}", self.file_name()) };
        let notes = report.warnings.iter().cloned().chain(report.problems.iter().map(ToString::to_string));
        let refusal = report.refusal.iter().map(|text| finding(true, text.clone()));
        RunResult {
            finished_at_ms,
            complete: report.refusal.is_none() && report.bad_rows == 0,
            items_seen: report.items,
            items_new: *new,
            items_changed: *changed,
            items_gone: *gone,
            findings: refusal.chain(notes.map(|text| finding(false, text))).take(FINDINGS_MAX).collect(),
            ..RunResult::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ListState::*, *};

    fn list(id: i64, state: ListState, arrival_order: i64) -> ListVersion {
        ListVersion { id, state, arrival_order, has_file: true, changes_only: false }
    }

    #[test]
    fn the_stored_list_that_has_arrived_later_is_newer() {
        let late = list(2, Waiting, 500);
        assert!(late.has_newer(&[list(1, Stored, 600)]) && late.has_newer(&[list(3, Storing, 500)]));
        assert!(!late.has_newer(&[list(3, Stored, 400), list(4, Held, 600)]));
    }

    #[test]
    fn only_the_latest_lists_are_kept_and_read_again() {
        let feed =
            [list(1, Stored, 1), list(2, Held, 2), list(3, Stored, 3), list(4, Refused, 4), list(5, Dismissed, 5)];
        assert_eq!(feed.map(|list| list.follows_settings(&feed)), [false, false, true, true, false]);
        assert_eq!(feed.map(|list| list.is_overtaken(&feed)), [false, true, false, false, false]);
        assert!(!feed.iter().any(|list| list.is_forgotten(&feed)));
        let feed = feed.map(|list| ListVersion { has_file: false, ..list });
        assert_eq!(feed.map(|list| list.is_forgotten(&feed)), [true, false, false, true, true]);
    }

    #[test]
    fn late_changes_count_while_the_newer_lists_have_their_files() {
        let changes = |id, state, has_file| ListVersion { changes_only: true, has_file, ..list(id, state, id) };
        let late = changes(2, Held, true);
        assert!(!late.is_overtaken(&[changes(3, Stored, true)]) && late.follows_settings(&[changes(3, Stored, true)]));
        assert!(late.is_overtaken(&[changes(3, Stored, false)]) && late.is_overtaken(&[list(3, Stored, 3)]));
        let feed = [changes(1, Stored, false), changes(3, Stored, false), changes(4, Stored, true)];
        assert_eq!(feed.map(|list| list.is_forgotten(&feed)), [true, false, false]);
    }

    #[test]
    fn only_a_held_list_can_be_accepted() {
        assert_eq!([Held, Refused, Stored].map(|state| state.may_become(Accepted)), [true, false, false]);
        assert_eq!([Held, Refused, Stored].map(|state| state.may_become(Dismissed)), [true, true, false]);
    }
}
