//! Sends one request to the leader, until there is a response about its content.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use futures_util::{StreamExt as _, stream};
use serde::Serialize;
use serde_json::value::RawValue;
use symphony_client::WebClient;
use symphony_model::{
    api::receipt::{Receipt, Receipts, is_in_seconds},
    change::reading::ItemReading,
    records::{Leader, Outcome},
    run::{RunBatch, RunMessage},
};
use symphony_protocols::{
    backoff::Backoff,
    http::{ClientError, Dependency},
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout_at},
};
use tokio_util::sync::CancellationToken;

use super::{acknowledge, entry::Entry};
use crate::{dead_letters::DeadLetters, known_leader::KnownLeader, write_check::WriteCheck};

/// Attempts at one request to a healthy leader before its items are suspected.
const ATTEMPTS_MAX: u32 = 3;
/// Backoff between attempts at one request.
const RETRY_BACKOFF_MIN: Duration = Duration::from_millis(100);
const RETRY_BACKOFF_MAX: Duration = Duration::from_secs(3);
/// Backoff between readiness checks.
const READINESS_BACKOFF_MIN: Duration = Duration::from_millis(100);
const READINESS_BACKOFF_MAX: Duration = Duration::from_secs(2);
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
    deliveries_max: u64,
    /// How often each message has failed while others were stored, by id. The broker's count includes outages.
    suspects: Mutex<HashMap<String, u64>>,
    pub(super) timeouts: Timeouts,
    /// The latest term whose leader took no messages about runs.
    unsupported_in: AtomicU64,
    /// Changes with each message whose time seems to count seconds.
    pub(crate) seconds_seen: watch::Sender<()>,
}

/// Outcome of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Uploaded {
    /// The leader stores items. A message that is left has failed because of its own item.
    Done,
    /// No leader stores the items in time.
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

/// An [`ItemBatch`](symphony_model::change::reading::ItemBatch) whose items are JSON already.
#[derive(Serialize)]
pub(super) struct TextBatch<'a> {
    items: Vec<TextEntry<'a>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    readings: BTreeMap<&'a str, ItemReading>,
}

#[derive(Clone, Copy, Serialize)]
struct TextEntry<'a> {
    message_id: &'a str,
    item: &'a RawValue,
    #[serde(skip_serializing_if = "Option::is_none")]
    queued_at_ms: Option<i64>,
    delivered_at_ms: i64,
}

/// Outcome of one request, after all its attempts.
pub(super) enum Response {
    /// The leader stored the content, or knows it. There is a result for each item.
    Results(Vec<Receipt>),
    /// The leader of this term has no route for messages about runs.
    Unsupported { term: u64 },
    /// The leader refuses the content.
    Refused(String),
    /// The leader is ready and the database commits, but the request fails.
    Failed(String),
    /// There was no response in time.
    None(Uploaded),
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
            timeouts,
            unsupported_in: AtomicU64::new(0),
            seconds_seen: watch::Sender::default(),
        }
    }

    /// Returns whether a leader is ready now.
    pub(super) async fn has_leader(&self) -> bool {
        self.check.has_ready_leader().await
    }

    /// Waits until a leader is known and ready, which includes its database.
    pub(super) async fn leader_ready(&self) {
        let mut leaders = self.known_leader.subscribe();
        let mut backoff = Backoff::new(READINESS_BACKOFF_MIN, READINESS_BACKOFF_MAX);
        loop {
            // `self.route` keeps the channel open.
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

    /// Warns, once in a term, that its leader takes no messages about runs.
    pub(super) fn warn_of_dropped_runs(&self, term: u64) {
        if self.unsupported_in.swap(term, Ordering::Relaxed) != term {
            tracing::warn!(term, "the leader takes no messages about runs, so they are dropped: upgrade it");
        }
    }

    /// Returns whether a failure of a message was counted.
    pub(super) fn is_suspect(&self, id: &str) -> bool {
        self.suspects.lock().unwrap_or_else(PoisonError::into_inner).contains_key(id)
    }

    /// Returns the reason for the dead letter of a message that has failed too often.
    pub(super) fn given_up(&self, last_error: &str) -> String {
        format!("not stored in {} deliveries; the last error: {last_error}", self.deliveries_max)
    }

    /// Counts a failure of a message. Returns whether that was its last.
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

    /// Posts a request until there is a response about its content.
    pub(super) async fn post(&self, request: &Request<'_>, give_up: Instant, shutdown: &CancellationToken) -> Response {
        let mut backoff = Backoff::new(RETRY_BACKOFF_MIN, RETRY_BACKOFF_MAX);
        let mut failures = 0;
        let mut leaders = self.known_leader.subscribe();
        loop {
            let known = tokio::select! {
                biased;
                () = shutdown.cancelled() => return Response::None(Uploaded::Stopped),
                known = timeout_at(give_up, leaders.wait_for(Option::is_some)) => known,
            };
            let Ok(Ok(Some(leader))) = known.map(|known| known.map(|leader| leader.clone())) else {
                return Response::None(Uploaded::Nothing);
            };
            leaders.mark_unchanged();
            let response = tokio::select! {
                response = self.known_leader.ask(&leader, self.send(&leader, request)) => response,
                () = self.drained(shutdown) => return Response::None(Uploaded::Stopped),
            };
            match response {
                Ok(results) => {
                    self.leader_health.up();
                    tracing::debug!(items = results.len(), term = leader.token.term, "{} stored", request.name());
                    return Response::Results(results);
                }
                Err(ClientError::Refused { status, problem }) if problem.is_about_content() => {
                    self.leader_health.up();
                    return Response::Refused(format!("{status}: {}", problem.detail.unwrap_or(problem.title)));
                }
                Err(ClientError::Refused { status: 404 | 405, .. }) if !matches!(request, Request::Items(_)) => {
                    return Response::Unsupported { term: leader.token.term };
                }
                Err(ClientError::NotLeader { term, leader: other }) => {
                    tracing::info!(asked = leader.token.term, ?term, "the node does not lead any more");
                    self.leader_health.down("the node we know does not lead");
                    self.known_leader.follow_node(other);
                }
                Err(error) => {
                    tracing::warn!(url = leader.url, %error, items = request.items(), "{} not stored yet", request.name());
                    self.leader_health.down(format!("{}: {error}", leader.url));
                    failures += 1;
                    if failures >= ATTEMPTS_MAX
                        && shutdown.run_until_cancelled(self.is_healthy(&leader)).await == Some(true)
                    {
                        return Response::Failed(error.to_string());
                    }
                }
            }
            self.known_leader.request_search();
            let wait = backoff.next_wait();
            tokio::select! {
                biased;
                () = shutdown.cancelled() => return Response::None(Uploaded::Stopped),
                _ = leaders.changed() => backoff.reset(),
                () = sleep(wait) => {}
            }
            if Instant::now() >= give_up {
                return Response::None(Uploaded::Nothing);
            }
        }
    }

    async fn send(&self, leader: &Leader, request: &Request<'_>) -> Result<Vec<Receipt>, ClientError> {
        let url = &leader.url;
        let term = leader.token.term;
        match request {
            Request::Items(items) => results_of(items, self.send_items(url, term, items).await?.results),
            Request::Run(run) => self.client.store_run(url, term, run).await.map(|_| Vec::new()),
            Request::Runs(batch) => self.client.store_runs(url, term, batch).await.map(|_| Vec::new()),
        }
    }

    /// Sends a batch. A leader of release 0.1 refuses unknown members, so it gets the items without their readings.
    async fn send_items(&self, url: &str, term: u64, batch: &TextBatch<'_>) -> Result<Receipts, ClientError> {
        match self.client.store_batch(url, term, batch).await {
            // That release tells the reason only in words.
            Err(ClientError::Refused { status: 422, problem })
                if problem.detail.as_ref().is_some_and(|detail| detail.contains("unknown field `readings`")) =>
            {
                let plain = TextBatch { items: batch.items.clone(), readings: BTreeMap::new() };
                self.client.store_batch(url, term, &plain).await
            }
            result => result,
        }
    }

    /// Returns when the time for the request in flight is over.
    async fn drained(&self, shutdown: &CancellationToken) {
        shutdown.cancelled().await;
        sleep(self.timeouts.drain).await;
    }

    async fn is_healthy(&self, leader: &Leader) -> bool {
        self.check.is_ready(leader).await && !self.check.lacks_storage(leader).await && self.check.commits().await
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
        let told = entries.iter().filter(|entry| !entry.reading.is_plain());
        let readings = told.map(|entry| (entry.message_id(), entry.reading)).collect();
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

    fn items(&self) -> usize {
        match self {
            Self::Items(request) => request.items.len(),
            Self::Run(_) | Self::Runs(_) => 0,
        }
    }
}

/// Returns the reason for a dead letter, if the leader's receipt calls for one.
///
/// It is normal that a newer state overtakes a message. But an operator who replays a dead letter expects to find it stored,
/// and a publisher that sends seconds would lose every message. The queue gives neither of them another answer.
fn rejection(entry: &Entry, receipt: Receipt) -> Option<String> {
    let must_tell = entry.delivery.is_replay || is_in_seconds(entry.content.scraped_at_ms);
    match receipt.outcome {
        Outcome::Conflict => Some("409: another item was stored under this message id".to_owned()),
        Outcome::Stored | Outcome::Duplicate => receipt.warning.filter(|_| receipt.outdated && must_tell),
    }
}

/// Returns the results if there is one for each item, in order.
fn results_of(request: &TextBatch<'_>, results: Vec<Receipt>) -> Result<Vec<Receipt>, ClientError> {
    let ids = request.items.iter().map(|entry| entry.message_id);
    if ids.eq(results.iter().map(|result| result.message_id.as_str())) {
        Ok(results)
    } else {
        Err(ClientError::Unavailable("the results are not those of the request".into()))
    }
}
