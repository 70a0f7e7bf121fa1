//! Sends one request to the leader, until there is a response about its content.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures_util::{StreamExt as _, stream};
use serde::Serialize;
use serde_json::value::RawValue;
use symphony_adapters::{
    backoff::Backoff,
    http::{ClientError, Dependency},
};
use symphony_client::WebClient;
use symphony_faults::batches::{AfterFailure, BatchLimit};
use symphony_model::{
    api::receipt::{Receipt, is_in_seconds},
    change::reading::ItemReading,
    letter_code::LetterCode,
    records::{Leader, Outcome},
    run::{RunBatch, RunMessage},
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout_at},
};
use tokio_util::sync::CancellationToken;

use super::{acknowledge, entry::Entry};
use crate::{dead_letters::DeadLetters, known_leader::KnownLeader, write_check::WriteCheck};

/// Backoff before a request is repeated.
const RETRY_BACKOFF_MIN: Duration = Duration::from_millis(100);
const RETRY_BACKOFF_MAX: Duration = Duration::from_secs(3);
/// Backoff between readiness checks.
const READINESS_BACKOFF_MIN: Duration = Duration::from_millis(100);
const READINESS_BACKOFF_MAX: Duration = Duration::from_secs(2);
/// Time between health checks after a timeout. The leader makes a trial every two seconds.
const HEALTH_CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// Longest wait for a healthy leader after a timeout. It outlasts a statement that the database is still running.
const HEALTH_WAIT_MAX: Duration = Duration::from_secs(20);
/// Most messages whose failures are counted. Beyond that, the counts begin again.
const SUSPECTS_MAX: usize = 100_000;

/// How long the uploader keeps messages when something is wrong.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeouts {
    /// Time to find a leader that stores a batch. Then its messages return to the queue, unless a leader is ready.
    pub(crate) upload: Duration,
    /// Time for the requests in flight when the manager stops.
    pub(crate) drain: Duration,
    /// Time for which a failing message holds later ones back while no item is stored.
    pub(crate) blocking: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self { upload: Duration::from_secs(60), drain: Duration::from_secs(8), blocking: Duration::from_secs(300) }
    }
}

/// Uploads items to the leader and acknowledges their messages.
pub(crate) struct Uploader {
    client: WebClient,
    known_leader: KnownLeader,
    pub(super) check: WriteCheck,
    pub(super) dead_letters: DeadLetters,
    leader_health: Dependency,
    /// Number of counted failures that make a message a dead letter.
    deliveries_max: u64,
    /// The failures that have counted against each message, by its id. The broker's count of deliveries would include
    /// outages.
    suspects: Mutex<HashMap<String, u64>>,
    batch_limit: Mutex<BatchLimit>,
    pub(super) timeouts: Timeouts,
    /// Signals each stored batch with an item whose time seems to count seconds, and not milliseconds.
    pub(crate) seconds_seen: watch::Sender<()>,
}

/// Outcome of an attempt to upload messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Uploaded {
    /// The leader stores items. A message that is left has failed because of its own item.
    Done,
    /// Nothing shows that a leader stores items, or no leader has answered in time.
    Nothing,
    /// The manager stops.
    Stopped,
}

/// Content of one request.
pub(super) enum Request<'a> {
    Items(TextBatch<'a>),
    Run(&'a RunMessage),
    Runs(RunBatch),
}

/// An [`ItemBatch`](symphony_model::api::ItemBatch) whose items are JSON already.
#[derive(Serialize)]
pub(super) struct TextBatch<'a> {
    items: Vec<TextEntry<'a>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    readings: BTreeMap<&'a str, ItemReading>,
}

#[derive(Serialize)]
struct TextEntry<'a> {
    message_id: &'a str,
    item: &'a RawValue,
    #[serde(skip_serializing_if = "Option::is_none")]
    queued_at_ms: Option<i64>,
    delivered_at_ms: i64,
}

/// Outcome of one request, after all its repetitions.
pub(super) enum Response {
    /// The leader has stored the content, now or before. There is a receipt for each item.
    Stored(Vec<Receipt>),
    /// The leader refuses the content.
    Refused(String),
    /// The request keeps failing. If it has a single message, the leader was found healthy.
    Failed(String),
    /// No leader has answered before the deadline or the shutdown. This has the outcome for the whole attempt.
    Unanswered(Uploaded),
}

impl Uploader {
    pub(crate) fn new(
        check: WriteCheck,
        dead_letters: DeadLetters,
        leader_health: Dependency,
        deliveries_max: u64,
        timeouts: Timeouts,
    ) -> Self {
        let client = check.client.clone();
        let known_leader = check.known_leader.clone();
        let suspects = Mutex::default();
        Self {
            client,
            known_leader,
            check,
            dead_letters,
            leader_health,
            deliveries_max,
            suspects,
            batch_limit: Mutex::default(),
            timeouts,
            seconds_seen: watch::Sender::default(),
        }
    }

    /// Returns whether a leader is ready now.
    pub(super) async fn has_ready_leader(&self) -> bool {
        self.check.has_ready_leader().await
    }

    /// Waits until a leader is known and ready, which includes its database.
    pub(super) async fn leader_ready(&self) {
        let mut leaders = self.known_leader.subscribe();
        let mut backoff = Backoff::new(READINESS_BACKOFF_MIN, READINESS_BACKOFF_MAX);
        loop {
            // `self.known_leader` keeps the channel open.
            let leader = leaders.wait_for(Option::is_some).await.map(|leader| leader.clone());
            let Ok(Some(leader)) = leader else { return };
            leaders.mark_unchanged();

            match self.known_leader.ask(&leader, self.client.readiness(&leader.url)).await {
                Ok(()) => {
                    self.leader_health.up();
                    return;
                }
                Err(error) => {
                    self.leader_health.down(format!("{}: {error}", leader.url));
                    self.known_leader.request_search();
                }
            }

            tokio::select! {
                _ = leaders.changed() => backoff.reset(),
                () = sleep(backoff.next_wait()) => {}
            }
        }
    }

    pub(super) fn batch_limit(&self) -> MutexGuard<'_, BatchLimit> {
        self.batch_limit.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether a failure of a message was counted.
    pub(super) fn has_counted_failure(&self, id: &str) -> bool {
        self.suspects.lock().unwrap_or_else(PoisonError::into_inner).contains_key(id)
    }

    /// Returns the reason for the dead letter of a message that has failed too often.
    pub(super) fn reason_after_last_failure(&self, last_error: &str) -> String {
        format!("not stored in {} deliveries; the last error: {last_error}", self.deliveries_max)
    }

    /// Counts a failure of a message. Returns whether the message has now failed `deliveries_max` times.
    pub(super) fn count_failure(&self, id: &str) -> bool {
        let mut suspects = self.suspects.lock().unwrap_or_else(PoisonError::into_inner);
        let failures = suspects.remove(id).unwrap_or(0) + 1;
        if suspects.len() >= SUSPECTS_MAX {
            suspects.clear();
        }
        if failures < self.deliveries_max {
            suspects.insert(id.to_owned(), failures);
        }
        failures >= self.deliveries_max
    }

    /// Posts a request to the known leader, and repeats it until there is a response about its content, or until `deadline`.
    pub(super) async fn post(
        &self,
        request: &Request<'_>,
        deadline: Instant,
        shutdown: &CancellationToken,
    ) -> Response {
        let mut backoff = Backoff::new(RETRY_BACKOFF_MIN, RETRY_BACKOFF_MAX);
        let mut failures = 0;
        let mut was_healthy_before = false;
        let mut leaders = self.known_leader.subscribe();
        loop {
            let known = tokio::select! {
                biased;
                () = shutdown.cancelled() => return Response::Unanswered(Uploaded::Stopped),
                known = timeout_at(deadline, leaders.wait_for(Option::is_some)) => known,
            };
            let Ok(Ok(Some(leader))) = known.map(|known| known.map(|leader| leader.clone())) else {
                return Response::Unanswered(Uploaded::Nothing);
            };
            leaders.mark_unchanged();

            let sent_at = Instant::now();
            // A request in flight gets some time after a shutdown, because its items may be about to be stored.
            let response = tokio::select! {
                response = self.known_leader.ask(&leader, self.send(&leader, request)) => response,
                () = self.drain_timeout(shutdown) => return Response::Unanswered(Uploaded::Stopped),
            };

            let mut next = AfterFailure::Repeat;
            match response {
                Ok(receipts) => {
                    self.leader_health.up();
                    tracing::debug!(items = receipts.len(), term = leader.token.term, "{} stored", request.name());
                    return Response::Stored(receipts);
                }
                Err(ClientError::Refused { status, problem }) if problem.is_about_content() => {
                    self.leader_health.up();
                    return Response::Refused(format!("{status}: {}", problem.detail.unwrap_or(problem.title)));
                }
                Err(ClientError::NotLeader { term, leader: other }) => {
                    tracing::info!(asked = leader.token.term, ?term, "the node does not lead any more");
                    self.leader_health.down("the node we know does not lead");
                    self.known_leader.follow_node(other);
                }
                Err(error) => {
                    tracing::warn!(url = leader.url, %error, items = request.items(), "{} not stored yet", request.name());
                    failures += 1;
                    next = AfterFailure::decide(request.messages(), failures, sent_at.elapsed());
                    // A batch may just be too large, which is no fault of the leader.
                    if next != AfterFailure::Split {
                        self.leader_health.down(format!("{}: {error}", leader.url));
                    }

                    let has_failed = match next {
                        AfterFailure::Repeat => false,
                        AfterFailure::Split => true,
                        AfterFailure::Suspect => {
                            shutdown.run_until_cancelled(self.is_healthy(&leader)).await == Some(true)
                        }
                        AfterFailure::AwaitHealth => was_healthy_before,
                    };
                    if has_failed {
                        return Response::Failed(error.to_string());
                    }
                }
            }

            self.known_leader.request_search();
            let awaits_health = next == AfterFailure::AwaitHealth;
            let wait = if awaits_health { HEALTH_WAIT_MAX } else { backoff.next_wait() };
            was_healthy_before = false;
            tokio::select! {
                biased;
                () = shutdown.cancelled() => return Response::Unanswered(Uploaded::Stopped),
                _ = leaders.changed() => backoff.reset(),
                () = Box::pin(self.leader_healthy(&leader)), if awaits_health => was_healthy_before = true,
                () = sleep(wait) => {}
            }
            // The request after a health check decides about its message, so it is sent even after the deadline.
            if Instant::now() >= deadline && !was_healthy_before {
                return Response::Unanswered(Uploaded::Nothing);
            }
        }
    }

    /// Sends a request once. Only items have receipts.
    async fn send(&self, leader: &Leader, request: &Request<'_>) -> Result<Vec<Receipt>, ClientError> {
        let url = &leader.url;
        let term = leader.token.term;
        match request {
            Request::Items(items) => matching_receipts(items, self.client.store_batch(url, term, items).await?.results),
            Request::Run(run) => self.client.store_run(url, term, run).await.map(|_| Vec::new()),
            Request::Runs(batch) => self.client.store_runs(url, term, batch).await.map(|_| Vec::new()),
        }
    }

    /// Waits for `shutdown`, and then for the time that the request in flight gets.
    async fn drain_timeout(&self, shutdown: &CancellationToken) {
        shutdown.cancelled().await;
        sleep(self.timeouts.drain).await;
    }

    /// Returns whether the leader is ready, and its database would store and commit another message.
    async fn is_healthy(&self, leader: &Leader) -> bool {
        self.check.is_ready(leader).await && !self.check.fails_for_all(leader).await && self.check.commits().await
    }

    /// Waits until the leader [is healthy](Self::is_healthy).
    async fn leader_healthy(&self, leader: &Leader) {
        loop {
            sleep(HEALTH_CHECK_INTERVAL).await;
            if self.is_healthy(leader).await {
                return;
            }
        }
    }

    /// Acknowledges all entries at the same time, so that RabbitMQ receives one acknowledgement for many messages.
    pub(super) async fn acknowledge(&self, entries: Vec<Entry>, results: Vec<Receipt>) {
        if entries.iter().any(|entry| is_in_seconds(entry.content.scraped_at_ms)) {
            self.seconds_seen.send_replace(());
        }

        stream::iter(entries.into_iter().zip(results))
            .for_each_concurrent(None, |(entry, result)| async move {
                match rejection(&entry, result) {
                    None => acknowledge::ack(entry.delivery).await,
                    Some(reason) => acknowledge::reject(entry.delivery, &reason, &self.dead_letters).await,
                }
            })
            .await;
    }
}

impl<'a> Request<'a> {
    pub(super) fn from_entries(entries: &'a [Entry]) -> Self {
        let text = |entry: &'a Entry| TextEntry {
            message_id: entry.message_id(),
            item: &entry.content.json,
            queued_at_ms: entry.delivery.published_at_ms,
            delivered_at_ms: entry.delivered_at_ms,
        };
        let with_reading = entries.iter().filter(|entry| !entry.reading.is_plain());
        let readings = with_reading.map(|entry| (entry.message_id(), entry.reading)).collect();
        Self::Items(TextBatch { items: entries.iter().map(text).collect(), readings })
    }

    /// Returns what the log calls the content.
    fn name(&self) -> &'static str {
        match self {
            Self::Items(_) => "items",
            Self::Run(_) => "run",
            Self::Runs(_) => "runs",
        }
    }

    fn messages(&self) -> usize {
        match self {
            Self::Items(request) => request.items.len(),
            Self::Run(_) => 1,
            Self::Runs(batch) => batch.messages.len(),
        }
    }

    fn items(&self) -> usize {
        match self {
            Self::Items(request) => request.items.len(),
            Self::Run(_) | Self::Runs(_) => 0,
        }
    }
}

/// Returns the reason for a dead letter, if the leader's receipt calls for one.
fn rejection(entry: &Entry, receipt: Receipt) -> Option<String> {
    // An outdated message is normally just acknowledged, because a newer state has overtaken it. But an operator who replays a
    // dead letter expects to find it stored, and a publisher that sends seconds would lose every message. A dead letter is
    // the only way to tell either of them.
    let must_tell = entry.delivery.is_replay || is_in_seconds(entry.content.scraped_at_ms);
    match receipt.outcome {
        Outcome::Conflict => {
            Some(LetterCode::Conflict.with_sentence("409: another item was stored under this message id"))
        }
        Outcome::Stored | Outcome::Duplicate => receipt.warning.filter(|_| receipt.outdated && must_tell),
    }
}

/// Returns the leader's receipts if there is one for each item, in the order of the request.
fn matching_receipts(request: &TextBatch<'_>, results: Vec<Receipt>) -> Result<Vec<Receipt>, ClientError> {
    let ids = request.items.iter().map(|entry| entry.message_id);
    if ids.eq(results.iter().map(|result| result.message_id.as_str())) {
        Ok(results)
    } else {
        Err(ClientError::Unavailable("the results are not those of the request".into()))
    }
}
