//! Tells when a site is due again: after its interval, or after a checked run by the [`Cadence`] of its host.
//!
//! [`Cadence`]: symphony_model::schedule::Cadence

use std::time::Duration;

use symphony_model::{run::RunResult, schedule::CheckEnd};
use tokio::time::Instant;

use super::Job;
use crate::publish::run_messages::RunReporter;

/// When the site of a checked run is due again.
#[derive(Clone, Copy)]
pub(crate) struct NextCheck {
    /// By the leader's clock.
    pub(crate) at_ms: i64,
    wait: Duration,
    planned_at: Instant,
}

impl NextCheck {
    pub(crate) fn wait_left(&self) -> Duration {
        self.wait.saturating_sub(self.planned_at.elapsed())
    }
}

impl Job {
    /// Adds its times to the result of a run that ends now. Returns the next check, if this run is one.
    pub(super) fn plan_next_run(&self, reporter: &RunReporter<'_>, result: &mut RunResult) -> Option<NextCheck> {
        let next_check = self.next_check(result);
        let after_interval = self.every.map(|every| every.max(self.pace.delay_left()));
        reporter.add_times(result, next_check.map(|next| next.wait).or(after_interval));
        result.every_ms = next_check.and(self.every).map(millis);
        next_check
    }

    fn next_check(&self, result: &RunResult) -> Option<NextCheck> {
        let (cadence, granted_at) = self.cadence?;
        let end = CheckEnd {
            elapsed_ms: millis(granted_at.elapsed()),
            every_ms: millis(self.every?),
            failure: result.check_failure().map(|failure| failure.cause),
            earlier_failures: self.expected.as_ref()?.failures,
            rest_ms: millis(self.pace.delay_left()),
            retry_after_ms: millis(self.pace.asked_pause_left()),
        };
        let at_ms = cadence.next_check_at_ms(&end);
        let wait_ms = at_ms.abs_diff(cadence.granted_at_ms.saturating_add(end.elapsed_ms));
        Some(NextCheck { at_ms, wait: Duration::from_millis(wait_ms), planned_at: Instant::now() })
    }
}

/// Rounds up, so that a wait is never cut short.
fn millis(duration: Duration) -> i64 {
    duration.as_nanos().div_ceil(1_000_000).try_into().unwrap_or(i64::MAX)
}
