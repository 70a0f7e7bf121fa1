//! The requests to the leader that only a checked run makes: one whose grant says what it should find.

use symphony_adapters::backoff::Backoff;
use symphony_model::work::{WorkAnswer, WorkRequest};
use tokio::time::{sleep, timeout};

use super::{BACKOFF_FIRST, BACKOFF_LONGEST, Baseline, START_AGAIN_AFTER};
use crate::{fetch::picture, leader::RESPONSE_TIMEOUT, publish::run_messages::RunReporter};

impl Baseline<'_> {
    /// Fetches the picture that the check has named, for the leader.
    pub(in crate::run) async fn hand_over_picture(&self, source: String) {
        let fetcher = self.runner.fetcher.without_retries();
        let picture = picture::fetch(&fetcher, &source).await;
        let request = WorkRequest::KeepPicture { site: self.site(), source, picture };
        if let Err(error) = self.comparison.leader.ask(&request, RESPONSE_TIMEOUT).await {
            tracing::debug!(site = self.runner.plan.name, %error, "the leader has not taken the picture");
        }
    }

    /// Waits a while for the start of a routine check to be stored. The leader then knows that a result is on the way, and
    /// puts its alert into one message with those of the other checks in the host's round.
    pub(in crate::run) async fn wait_for_start(&self, reporter: &RunReporter<'_>) {
        if self.runner.job.expected.is_none() {
            return;
        }
        reporter.try_start(&self.runner.job.stop).await;

        let request = WorkRequest::Baseline { site: self.site(), started_at_ms: reporter.started_at_ms, after: None };
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        let stored = async {
            while let Ok(WorkAnswer::Waiting) = self.comparison.leader.ask(&request, RESPONSE_TIMEOUT).await {
                sleep(backoff.next_wait_without_jitter()).await;
            }
        };
        let _ = timeout(START_AGAIN_AFTER, stored).await;
    }
}
