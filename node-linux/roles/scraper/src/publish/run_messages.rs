//! Tells the leader about each run: its start, the items that are gone, and its result.
//!
//! These messages are in no journal, and the wait for the broker has a limit. Instead, every complete run lists all
//! items that are known as gone, so the next one makes up for a crash or a lost queue.
//! An item that is back by then is covered by [`PendingRemovals`].

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use symphony_adapters::{
    backoff::Backoff,
    broker::{Broker, BrokerError, Message},
    unix_time::now_ms,
};
use symphony_model::run::{RunFinding, RunMessage, RunResult};
use tokio::{
    sync::OnceCell,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use crate::{
    ScrapeError,
    hash::Hash128,
    progress::findings::{Finding, Severity},
    state::pending_removals::PendingRemovals,
};

/// Longest wait for the broker before a crawl begins.
const START_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for the broker to take the next messages at the end of a run.
const END_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait for the end of a run after a shutdown.
const GRACE: Duration = Duration::from_secs(1);
/// Backoff between attempts to publish.
const BACKOFF_FIRST: Duration = Duration::from_millis(100);
const BACKOFF_LONGEST: Duration = Duration::from_secs(1);
/// Messages with gone items that wait for their confirms together.
const MESSAGES_AT_ONCE: usize = 16;

/// Most findings in a result. This limit and the next two make a result fit into a message.
const FINDINGS_MAX: usize = 20;
/// Most characters of a finding.
const FINDING_LEN_MAX: usize = 1000;
/// Most names of reports in a result.
const REPORTS_MAX: usize = 200;

/// Publishes the messages about one run.
pub(crate) struct RunReporter<'a> {
    broker: &'a dyn Broker,
    site: &'a str,
    pub(crate) started_at_ms: i64,
    /// Set when the broker has confirmed the start.
    start: OnceCell<()>,
    /// The gone items that earlier runs could not report.
    pub(crate) removals: PendingRemovals,
    /// Set when the broker has confirmed the removals.
    removals_confirmed: OnceCell<()>,
}

/// What a run leaves behind.
#[derive(Default)]
pub(crate) struct RunEnd {
    /// The figures and reports. [`RunReporter::add_times`] completes them.
    pub(crate) result: RunResult,
    /// All items that are gone; none unless the crawl was complete.
    pub(crate) gone: Vec<Hash128>,
}

impl<'a> RunReporter<'a> {
    pub(crate) fn new(broker: &'a dyn Broker, site: &'a str, started_at_ms: i64) -> Self {
        Self {
            broker,
            site,
            started_at_ms,
            start: OnceCell::new(),
            removals: Vec::new(),
            removals_confirmed: OnceCell::new(),
        }
    }

    /// Gives the run another start, which is not published yet.
    pub(crate) fn restart(&mut self, started_at_ms: i64) {
        self.started_at_ms = started_at_ms;
        self.start = OnceCell::new();
    }

    /// Publishes what must precede the items of the run, unless the broker has confirmed it: the pending removals, and
    /// the start.
    pub(crate) async fn before_item(&self) -> Result<(), BrokerError> {
        let publish_removals = || async {
            for (started_at_ms, ids) in &self.removals {
                let earlier = Self::new(self.broker, self.site, *started_at_ms);
                for (index, ids) in ids.chunks(RunMessage::GONE_MAX).enumerate() {
                    self.publish_once(&earlier.message(&format!("untold{index}"), ids, None)).await?;
                }
            }
            Ok(())
        };
        self.removals_confirmed.get_or_try_init::<BrokerError, _, _>(publish_removals).await?;
        self.start().await
    }

    /// Works like [`Self::before_item`], but repeats a start that was confirmed.
    pub(crate) async fn start_again(&mut self) -> Result<(), BrokerError> {
        self.restart(self.started_at_ms);
        self.before_item().await
    }

    /// Returns the gone items of earlier runs that the broker has not confirmed.
    pub(crate) fn unconfirmed_removals(&self) -> PendingRemovals {
        if self.removals_confirmed.initialized() { Vec::new() } else { self.removals.clone() }
    }

    /// Returns whether the start is in the queue, which precedes every item.
    pub(crate) fn has_published(&self) -> bool {
        self.start.initialized()
    }

    /// Makes one attempt to publish the start. A failure is ignored, because `before_item` tries again before the first
    /// item.
    pub(crate) async fn try_start(&self, shutdown: &CancellationToken) {
        let _ = shutdown.run_until_cancelled(timeout(START_TIMEOUT, self.start())).await;
    }

    /// Completes the result of a run that ends now. The next run is due after `every`.
    pub(crate) fn add_times(&self, result: &mut RunResult, every: Option<Duration>) {
        result.finished_at_ms = now_ms().max(self.started_at_ms);
        result.next_at_ms =
            every.and_then(|every| result.finished_at_ms.checked_add(every.as_millis().try_into().ok()?));
    }

    /// Publishes the gone items and then the result. Returns whether the broker has confirmed all.
    pub(crate) async fn end(&self, RunEnd { mut result, gone }: RunEnd, stop: &CancellationToken) -> bool {
        result.reports.truncate(REPORTS_MAX);
        let publish = async {
            let chunks: Vec<_> = gone.chunks(RunMessage::GONE_MAX).enumerate().collect();
            for group in chunks.chunks(MESSAGES_AT_ONCE) {
                let messages = group.iter().map(|(index, ids)| self.message(&format!("gone{index}"), ids, None));
                self.publish(&messages.collect::<Vec<_>>()).await?;
            }
            self.publish(&[self.message("result", &[], Some(result))]).await
        };
        let published = tokio::select! {
            published = publish => published,
            () = async { stop.cancelled().await; sleep(GRACE).await } => Err("the scraper stops".to_owned()),
        };

        if let Err(reason) = &published {
            let site = self.site;
            tracing::warn!(
                site,
                reason,
                "the queue has not taken the end of this run; the next run reports gone items"
            );
        }
        published.is_ok()
    }

    async fn start(&self) -> Result<(), BrokerError> {
        let publish = || async { self.publish_once(&self.message("start", &[], None)).await };
        self.start.get_or_try_init(publish).await.map(drop)
    }

    async fn publish_once(&self, message: &Message) -> Result<(), BrokerError> {
        match self.broker.publish(message).await {
            // A message that no queue takes must not hold items back.
            Err(BrokerError::Unfit(_)) => Ok(()),
            published => published,
        }
    }

    /// Publishes messages, and retries for a while. Returns the last error.
    async fn publish(&self, messages: &[Message]) -> Result<(), String> {
        let mut reason = "no confirmation in time".to_owned();
        let attempts = async {
            let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
            while let Err(error) = try_join_all(messages.iter().map(|message| self.broker.publish(message))).await {
                reason = error.to_string();
                sleep(backoff.next_wait()).await;
            }
        };
        let published = timeout(END_TIMEOUT, attempts).await;
        published.map_err(|_| reason)
    }

    fn message(&self, part: &str, gone: &[Hash128], result: Option<RunResult>) -> Message {
        let site = self.site.to_owned();
        let started_at_ms = self.started_at_ms;
        let id = format!("run-{}-{part}", Hash128::digest(&(&site, started_at_ms)));
        let run = RunMessage { site, started_at_ms, gone: gone.iter().map(Hash128::to_string).collect(), result };
        let body = Bytes::from(serde_json::to_vec(&run).unwrap_or_default());
        Message { id, content_type: RunMessage::CONTENT_TYPE.to_owned(), body }
    }
}

/// Returns the findings of a run for its result, the gravest first. Other errors than those of the state folder are
/// among the `findings` already.
pub(crate) fn findings(findings: &[Finding], error: Option<&ScrapeError>) -> Vec<RunFinding> {
    let remedy = "check that the scraper may write to this folder, and that its disk has space";
    let state = error.filter(|error| matches!(error, ScrapeError::State { .. }));
    let state = state.map(|error| RunFinding {
        broken: true,
        text: shortened(&format!("the state folder cannot be used: {error}; {remedy}")),
    });
    let others = findings.iter().map(|finding| RunFinding {
        broken: finding.severity == Severity::Broken,
        text: shortened(&finding.to_string()),
    });
    state.into_iter().chain(others).take(FINDINGS_MAX).collect()
}

/// Returns a text on one line. One that is too long loses its middle, because the remedy comes last.
fn shortened(text: &str) -> String {
    let mut text: Vec<_> = text.chars().map(|char| if char.is_control() { ' ' } else { char }).collect();
    if text.len() > FINDING_LEN_MAX {
        let half = FINDING_LEN_MAX / 2;
        text.splice(half..=text.len() - half, ['…']);
    }
    text.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::progress::findings::Findings;

    #[test]
    fn the_longest_findings_keep_their_remedies_and_fit_into_a_message() {
        let mut many = Findings::default();
        for number in 0..100 {
            many.add(Severity::Warning, format!("{number} {}\0: set `key`", "\u{1f6d2}".repeat(5000)));
        }
        let findings = findings(&many.into_list(), None);
        assert!(findings.iter().all(|it| it.text.ends_with(" : set `key`") && it.text.chars().count() == 1000));
        let result = RunResult { findings, reports: vec!["n".repeat(255); REPORTS_MAX], ..RunResult::default() };
        assert!(serde_json::to_vec(&result).unwrap().len() < Message::BODY_LEN_MAX * 3 / 4);
    }
}
