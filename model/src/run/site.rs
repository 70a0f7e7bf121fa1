//! Decides what a message about a run means for its site.
//!
//! A run is known by its start, which the scraper's clock gives. Messages may come late or twice, so only a run with a later
//! start replaces the stored one. But a start that a wrong clock has put into the future must not block all later runs.
//! Suppose that the database's clock shows 12:00:
//!
//! | stored start | stored at | new start | result |
//! |---|---|---|---|
//! | 11:00 | 11:00 | 11:59 | accepted: it is later |
//! | 11:00 | 11:00 | 10:00 | refused: a late message |
//! | 15:00 | 11:00 | 11:59 | accepted: the scraper's clock was ahead, and this run began after the other was stored |
//! | 15:00 | 15:00 | 11:59 | accepted: both clocks were set back |

use serde::Deserialize;

use super::{RunResult, UnreadItem};
use crate::{
    clock::{follows_step_back, is_ahead, is_far_ahead},
    health::{Condition, SourceHealth},
    notice::Presence,
    work::Routine,
};

/// Longest wait for the end of a site's first run. Its scraper may never return.
const FIRST_RUN_MS: i64 = 24 * 3600 * 1000;

/// What is known of the runs of a site.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct SiteRuns {
    /// Start of the latest run, by the scraper's clock.
    pub started_at_ms: i64,
    /// When the latest message was stored, by the database's clock.
    pub stored_at_ms: i64,
    /// Start of the latest run that has ended.
    pub result_started_at_ms: Option<i64>,
    /// Its result.
    pub result: Option<RunResult>,
    /// Whether a run that brought items has ended.
    pub is_known: bool,
    /// When the changes since the last summary are reported at the latest.
    pub summary_due_at_ms: Option<i64>,
}

impl SiteRuns {
    /// Longest wait for the items of a run after its result. With several managers, the result may overtake them.
    pub const STRAGGLERS_MS: i64 = 10_000;

    /// Returns the state after the start of a run; none if that run or a later one is known.
    pub fn started(before: Option<Self>, started_at_ms: i64, now_ms: i64) -> Option<Self> {
        if let Some(before) = &before {
            // A start in the future is wrong. It yields to a run that began after it was stored, or after the database's
            // clock was set back.
            let was_wrong = if is_ahead(before.stored_at_ms, now_ms) {
                follows_step_back(started_at_ms, before.started_at_ms, now_ms) || before.stored_at_ms < started_at_ms
            } else {
                before.started_at_ms > now_ms && before.stored_at_ms < started_at_ms
            };
            if before.started_at_ms == started_at_ms || (before.started_at_ms > started_at_ms && !was_wrong) {
                return None;
            }
        }
        let before = before.unwrap_or_default();
        let summary_due_at_ms = before.summary_due_at_ms.or((!before.is_known).then_some(now_ms + FIRST_RUN_MS));
        Some(Self { started_at_ms, stored_at_ms: now_ms, summary_due_at_ms, ..before })
    }

    /// Returns the start for a run that the leader itself begins now. [`Self::started`] accepts it.
    pub fn next_start_ms(&self, now_ms: i64) -> i64 {
        let just_after = |at_ms: i64| now_ms.max(at_ms.saturating_add(1));
        if !is_far_ahead(self.started_at_ms, now_ms) {
            // The usual case. A start that is a few minutes ahead is simply overtaken.
            just_after(self.started_at_ms)
        } else if is_ahead(self.stored_at_ms, now_ms) {
            // The database's clock was set back, so neither stored time counts.
            now_ms
        } else {
            // Only the scraper's clock was ahead.
            just_after(self.stored_at_ms)
        }
    }

    /// Returns the time after which a scraper must start its run, so that it counts as the latest.
    pub fn refuses_up_to(&self, now_ms: i64) -> i64 {
        if is_ahead(self.started_at_ms, now_ms) { self.stored_at_ms } else { self.started_at_ms }
    }

    /// Returns the state after the end of a run; none if that is known, or a later run has ended.
    pub fn finished(&self, started_at_ms: i64, result: &RunResult, now_ms: i64) -> Option<Self> {
        // A stored result of this run or a later one stays. One from beyond the latest start has come from a clock that was
        // ahead, and gives way.
        let is_as_late = |ms| ms == started_at_ms || (started_at_ms..=self.started_at_ms).contains(&ms);
        let due_at_ms = self.summary_due_at_ms.unwrap_or(i64::MAX).min(now_ms + Self::STRAGGLERS_MS);
        (!self.result_started_at_ms.is_some_and(is_as_late)).then(|| Self {
            stored_at_ms: now_ms,
            result_started_at_ms: Some(started_at_ms),
            result: Some(result.clone()),
            summary_due_at_ms: Some(due_at_ms),
            ..*self
        })
    }

    /// Returns the items that a result is the first to call unread. None are if the whole site is broken, which is
    /// reported by itself.
    pub fn newly_unread<'a>(&self, result: &'a RunResult) -> Vec<&'a UnreadItem> {
        let known = self.result.as_ref().filter(|last| !last.is_broken()).map_or(&[][..], |last| &last.unread);
        let is_new = |item: &&UnreadItem| !result.is_broken() && known.iter().all(|it| it.id != item.id);
        result.unread.iter().take(super::RunMessage::GONE_MAX).filter(is_new).collect()
    }

    /// Returns whether the site is in its first run. Alerts about new items wait for its summary.
    pub fn is_in_first_run(&self) -> bool {
        !self.is_known && self.summary_due_at_ms.is_some()
    }

    /// Returns whether the latest result shows a broken site.
    pub fn presence(&self) -> Presence {
        let is_broken = SourceHealth::after(self.result.as_ref()).condition() == Condition::Broken;
        if is_broken { Presence::Present } else { Presence::Absent }
    }

    /// Returns whether the latest run has this start, has ended well, and has seen few enough items for a [`Routine`].
    pub fn allows_routine_after(&self, started_at_ms: i64) -> bool {
        let is_good = |result: &RunResult| result.is_good() && result.items_seen <= Routine::ITEMS_MAX;
        self.started_at_ms == started_at_ms
            && self.result_started_at_ms == Some(started_at_ms)
            && self.result.as_ref().is_some_and(is_good)
    }

    /// Returns the start of the run that is in progress.
    pub fn running_since_ms(&self) -> Option<i64> {
        Some(self.started_at_ms).filter(|started_at_ms| Some(*started_at_ms) > self.result_started_at_ms)
    }
}

impl RunResult {
    /// Returns whether the run has read all that it should.
    pub fn is_good(&self) -> bool {
        SourceHealth::after(Some(self)).condition() == Condition::Works && self.unread.is_empty()
    }

    /// Returns the usual time between runs.
    pub fn interval_ms(&self) -> Option<i64> {
        self.every_ms.or(self.next_at_ms.map(|at_ms| at_ms.saturating_sub(self.finished_at_ms)))
    }

    /// Returns how many changes the run should have caused.
    pub fn changes(&self) -> u64 {
        self.items_new.saturating_add(self.items_changed).saturating_add(self.items_gone)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_start_is_ignored_unless_the_known_one_is_in_the_future() {
        let after = |known_ms, started_at_ms| {
            SiteRuns::started(SiteRuns::started(None, known_ms, 1_000), started_at_ms, 2_000).is_some()
        };
        assert!(after(900, 1_900) && after(9_000, 1_900));
        assert!(!after(900, 900) && !after(900, 800) && !after(9_000, 9_000) && !after(9_000, 800));
    }

    #[test]
    fn runs_return_to_a_clock_that_was_set_far_back() {
        for (before_ms, expected_ms) in [(500, 1_000), (60_000, 60_001), (7_200_000, 1_000)] {
            let before = SiteRuns::started(None, before_ms, before_ms).unwrap();
            assert_eq!(before.next_start_ms(1_000), expected_ms);
            assert!(SiteRuns::started(Some(before), expected_ms, 1_000).is_some());
        }
    }

    #[test]
    fn a_result_is_taken_once_and_hurries_the_summary() {
        let first = SiteRuns::started(None, 900, 1_000).unwrap();
        assert!(first.is_in_first_run() && first.running_since_ms() == Some(900));
        let ended = first.finished(900, &RunResult::default(), 2_000).unwrap();
        assert_eq!((ended.summary_due_at_ms, ended.running_since_ms()), (Some(12_000), None));
        assert_eq!([900, 800].map(|at_ms| ended.finished(at_ms, &RunResult::default(), 3_000)), [None, None]);
        let known = SiteRuns { is_known: true, summary_due_at_ms: None, ..ended };
        assert!(!SiteRuns::started(Some(known), 5_000, 5_000).unwrap().is_in_first_run());
    }
}
