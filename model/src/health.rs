//! Decides whether what is stored about a source is up to date.
//!
//! [`SourceHealth`] is the one value. The words for a managed site, for stored values and for the runs are derived from it.

mod words;

pub use self::words::{Condition, Health, Staleness};
use crate::run::{RunResult, SiteRuns};

/// Time after which a run that has not begun is late. Clocks differ, and a run may wait for the other sites of its host.
const LATE_AFTER_MS: i64 = 5 * 60_000;

/// Time after which a run that has not ended is late. A scraper that dies during a run reports no end.
const RUN_TIME_USUAL_MAX_MS: i64 = 24 * 3_600_000;

/// Time after which the first check of a managed site is overdue. An import of 2,000 pages from one host takes an hour.
const FIRST_CHECK_MS: i64 = 2 * 3_600_000;

/// The health of a site, a feed, or one of their pages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SourceHealth {
    coverage: Coverage,
    delay: Delay,
    is_paused: bool,
}

/// How much the last run has read, the worst last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Coverage {
    #[default]
    NoRun,
    All,
    /// Some pages have failed, or a limit has ended the run.
    Part,
    /// Pages have failed, and no item was seen.
    Nothing,
    /// The source cannot be read as it is configured.
    Broken,
    /// The page of a managed site no longer has its item.
    Gone,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Delay {
    #[default]
    OnTime,
    /// A run should have begun or ended. That concerns the operator, but the values still count.
    Late,
    /// There was no run for two intervals.
    Overdue,
}

/// What the database holds about the runs of a source.
#[derive(Clone, Debug, Default)]
pub struct HealthFacts {
    /// Start of the latest run.
    pub started_at_ms: i64,
    /// Start of the latest run that has ended.
    pub result_started_at_ms: Option<i64>,
    /// The result of the latest run that has ended.
    pub result: Option<RunResult>,
    /// What the checks have found, if the source is or was a managed site.
    pub checks: Option<SiteChecks>,
}

/// What the checks of a managed site say about its health.
#[derive(Clone, Copy, Debug)]
pub struct SiteChecks {
    /// How the latest check has ended.
    pub outcome: CheckOutcome,
    /// Time between checks.
    pub every_ms: Option<i64>,
}

/// How the latest check of a managed site has ended.
#[derive(Clone, Copy, Debug)]
pub enum CheckOutcome {
    /// No check has found the item, and none has failed.
    Unchecked,
    /// It has found the item.
    Found,
    /// It has failed.
    Failed,
    /// The page no longer has the item.
    Gone,
}

impl HealthFacts {
    /// Returns the health of the source, unless it is [paused](SourceHealth::paused_if).
    pub fn health(&self, now_ms: i64) -> SourceHealth {
        let by_runs = SourceHealth::from_runs(self.running_since_ms(), self.result.as_ref(), now_ms);
        // The checks are still stored after a site has got a second URL, and is no longer managed.
        let is_check = self.result.as_ref().is_some_and(|result| result.check.is_some());
        let Some(checks) = self.checks.filter(|_| is_check) else { return by_runs };

        let by_checks = SourceHealth::from_checks(checks, self.result_started_at_ms, self.started_at_ms, now_ms);
        // The checks decide whether the values count. So the run's health is capped at `Part` and `Late`, which
        // concern the operator, but leave the values valid.
        SourceHealth {
            coverage: by_checks.coverage.max(by_runs.coverage.min(Coverage::Part)),
            delay: by_checks.delay.max(by_runs.delay.min(Delay::Late)),
            is_paused: false,
        }
    }

    /// Returns the start of the run that is in progress.
    pub fn running_since_ms(&self) -> Option<i64> {
        let Self { started_at_ms, result_started_at_ms, .. } = *self;
        SiteRuns { started_at_ms, result_started_at_ms, ..SiteRuns::default() }.running_since_ms()
    }
}

impl SourceHealth {
    /// Returns the health at the end of a run.
    pub fn after(run: Option<&RunResult>) -> Self {
        let coverage = match run {
            None => Coverage::NoRun,
            Some(run) if run.is_broken() || run.check_failure().is_some() => Coverage::Broken,
            Some(run) if run.errors > 0 && run.items_seen == 0 => Coverage::Nothing,
            Some(run) if !run.complete || run.errors > 0 || !run.unread_pages.is_empty() => Coverage::Part,
            Some(_) => Coverage::All,
        };
        Self { coverage, ..Self::default() }
    }

    /// Returns the health of a source of which only the runs are known.
    pub fn from_runs(running_since_ms: Option<i64>, last_run: Option<&RunResult>, now_ms: i64) -> Self {
        let is_late = Self::late_at_ms(running_since_ms, last_run).is_some_and(|at_ms| at_ms < now_ms);
        let delay = match last_run {
            _ if !is_late => Delay::OnTime,
            Some(run) if has_missed_a_run(run.finished_at_ms, run.interval_ms(), now_ms) => Delay::Overdue,
            _ => Delay::Late,
        };
        Self { delay, ..Self::after(last_run) }
    }

    /// Returns the health of a managed site. Before its first check, the time counts from `wanted_at_ms`.
    pub fn from_checks(checks: SiteChecks, last_check_at_ms: Option<i64>, wanted_at_ms: i64, now_ms: i64) -> Self {
        let coverage = match checks.outcome {
            CheckOutcome::Unchecked => Coverage::NoRun,
            CheckOutcome::Found => Coverage::All,
            CheckOutcome::Failed => Coverage::Broken,
            CheckOutcome::Gone => Coverage::Gone,
        };
        let is_overdue = match last_check_at_ms {
            Some(at_ms) => has_missed_a_run(at_ms, checks.every_ms, now_ms),
            None => now_ms.saturating_sub(wanted_at_ms) > FIRST_CHECK_MS,
        };
        Self { coverage, delay: if is_overdue { Delay::Overdue } else { Delay::OnTime }, is_paused: false }
    }

    /// Returns the time after which a source is late. The database stores it, to find such sources by an index.
    pub fn late_at_ms(running_since_ms: Option<i64>, last_run: Option<&RunResult>) -> Option<i64> {
        // A check is due when its round begins, which may be long before its turn. So it has its whole interval.
        let due_at_ms = |run: &RunResult| {
            let after_interval_ms = run.finished_at_ms.saturating_add(run.interval_ms()?);
            run.next_at_ms.max(Some(after_interval_ms))
        };
        let next = || Some(due_at_ms(last_run?)?.saturating_add(LATE_AFTER_MS));
        running_since_ms.map(|since_ms| since_ms.saturating_add(RUN_TIME_USUAL_MAX_MS)).or_else(next)
    }

    /// Adds whether the user has paused the source.
    #[must_use]
    pub fn paused_if(self, is_paused: bool) -> Self {
        Self { is_paused, ..self }
    }

    /// Returns the health of one page of the source.
    #[must_use]
    pub fn for_page(self, is_unread: bool) -> Self {
        if is_unread { Self { coverage: self.coverage.max(Coverage::Nothing), ..self } } else { self }
    }
}

/// Returns whether two intervals have passed since the last run. For a short interval, the second one counts as
/// `LATE_AFTER_MS`.
fn has_missed_a_run(last_at_ms: i64, interval_ms: Option<i64>, now_ms: i64) -> bool {
    interval_ms.is_some_and(|it| now_ms.saturating_sub(last_at_ms) > it.saturating_add(it.max(LATE_AFTER_MS)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn the_last_check_of_a_long_round_is_not_late() {
        let run = RunResult { next_at_ms: Some(HOUR_MS / 2), every_ms: Some(HOUR_MS), ..RunResult::default() };
        assert_eq!(SourceHealth::late_at_ms(None, Some(&run)), Some(HOUR_MS + LATE_AFTER_MS));
    }

    #[test]
    fn a_late_site_is_overdue_for_its_operator_before_its_values_are() {
        let run = RunResult { complete: true, next_at_ms: Some(HOUR_MS), ..RunResult::default() };
        for (now_ms, condition, staleness) in [
            (HOUR_MS + LATE_AFTER_MS, Condition::Works, None),
            (2 * HOUR_MS, Condition::Overdue, None),
            (2 * HOUR_MS + 1, Condition::Overdue, Some(Staleness::Overdue)),
        ] {
            let health = SourceHealth::from_runs(None, Some(&run), now_ms);
            assert_eq!(health.condition(), condition, "{now_ms}");
            assert_eq!(health.staleness(), staleness, "{now_ms}");
        }
    }
}
