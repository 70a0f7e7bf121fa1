//! Keeps the results of checks that have found nothing new in memory for a while, so that they share a commit.
//!
//! Such a result comes with a scraper's poll instead of the queue. That happens only for managed sites, and only if this
//! node is the sole writer of its database, as in `serve`. The schedules of these sites are not saved before their results.
//! If the process dies, both are lost, and the checks are repeated.

use std::collections::BTreeMap;

use symphony_model::{
    run::RunMessage,
    schedule::{Schedule, SiteSchedule, round::UNSTORED_MAX_MS},
    work::{Ended, Grant},
};

/// Longest wait of a result, unless the round of its shop goes on. Pages show the check this much later.
const WAIT_MS: i64 = 5_000;

/// Number of results that are stored without further waiting. Their transaction delays a poll.
const RESULTS_MAX: usize = 50;

/// The results that wait for their commit.
#[derive(Default)]
pub(super) struct UnstoredResults {
    /// The results, by the ids of their sites.
    results: BTreeMap<String, RunMessage>,
    /// When the first of the results arrived; none if no result waits.
    since_ms: Option<i64>,
}

impl UnstoredResults {
    /// Adds the result of a run that has ended, if the result has come with the poll.
    pub(super) fn add(&mut self, site_name: &str, ended: &Ended, now_ms: i64) {
        if let Ended { run, started_at_ms: Some(started_at_ms), unchanged: Some(result), .. } = ended {
            let message = RunMessage {
                site: site_name.to_owned(),
                started_at_ms: *started_at_ms,
                gone: Vec::new(),
                result: Some(result.clone()),
            };
            self.results.insert(run.site.clone(), message);
            self.since_ms.get_or_insert(now_ms);
        }
    }

    /// Returns whether more results of the same shops are about to follow.
    pub(super) fn round_goes_on(&self, schedule: &Schedule, now_ms: i64) -> bool {
        self.since_ms.is_some_and(|since_ms| schedule.round_goes_on(&self.results.keys().collect(), since_ms, now_ms))
    }

    /// Returns whether the results and the `unsaved` schedules may wait for a later poll. `grants` are the runs that the present
    /// poll starts.
    pub(super) fn may_wait(
        &self,
        unsaved: &[&SiteSchedule],
        grants: &[Grant],
        round_goes_on: bool,
        now_ms: i64,
    ) -> bool {
        let Some(since_ms) = self.since_ms else { return false };
        let wait_ms = if round_goes_on { UNSTORED_MAX_MS } else { WAIT_MS };
        if now_ms - since_ms >= wait_ms || self.results.len() >= RESULTS_MAX {
            return false;
        }

        // The schedule of another site needs a commit now, which the results can share.
        let must_save_other_site = unsaved.iter().any(|schedule| !self.results.contains_key(&schedule.site));
        // A result is stored before the next run of its site begins.
        let starts_next_run = grants.iter().any(|grant| self.results.contains_key(&grant.site.id));
        !must_save_other_site && !starts_next_run
    }

    /// Removes all results, and returns them to be stored.
    pub(super) fn take(&mut self) -> Vec<RunMessage> {
        std::mem::take(self).results.into_values().collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use symphony_model::{run::RunResult, work::Running};

    use super::*;

    #[test]
    fn a_result_waits_briefly_and_never_past_another_write_or_the_next_run_of_its_site() {
        let mut unstored = UnstoredResults::default();
        let run = Running { site: "lamp".into(), ..Running::default() };
        unstored.add(
            "Lamp",
            &Ended { run, started_at_ms: Some(1), unchanged: Some(RunResult::default()), ..Ended::default() },
            0,
        );
        let may_wait = |unsaved: &str, granted: &str, now_ms| {
            let schedule = SiteSchedule { site: unsaved.into(), ..SiteSchedule::default() };
            let grant =
                json!({"site": {"id": granted, "name": ""}, "version": 1, "wanted_at_ms": 0, "is_large": false});
            unstored.may_wait(&[&schedule], &[serde_json::from_value(grant).unwrap()], false, now_ms)
        };

        assert!(may_wait("lamp", "desk", 4_999));
        assert!(!may_wait("lamp", "desk", 5_000));
        assert!(!may_wait("desk", "desk", 0));
        assert!(!may_wait("lamp", "lamp", 0));
        assert_eq!([119_999, 120_000].map(|now_ms| unstored.may_wait(&[], &[], true, now_ms)), [true, false]);
    }
}
