//! Reads items from the queue and uploads them to the leader. A message is acknowledged only once its item is stored.
//!
//! A batch consists of everything that arrived while the previous one was uploaded. A single item is uploaded at once,
//! and batches grow with the load. A message about a run ends a batch, and is uploaded after it.
//!
//! A message that returns to the queue counts as delivered, and RabbitMQ allows few deliveries under a policy. So the
//! pump holds the messages that a ready leader fails to store, and tries them again. It returns them if there is no
//! such leader, and then reads no more until there is one.

mod acknowledge;
mod entry;
mod runs;
#[cfg(test)]
mod tests;
mod upload;

use std::{collections::VecDeque, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use symphony_adapters::{
    backoff::Backoff,
    broker::{Broker, BrokerError, Consumer, Delivery},
};
use symphony_model::api::ItemsRequest;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

pub(super) use self::{
    entry::is_about_run,
    upload::{Timeouts, Uploader},
};
use self::{
    entry::{Content, Entry},
    runs::RunEntry,
    upload::Uploaded,
};
use super::{dead_letters::DeadLetters, pipeline_api::Backlog};

/// Size of the message bodies at which a batch is full, in bytes. The last message may exceed it.
const BATCH_SIZE_MAX: usize = 1024 * 1024;
/// Backoff before reading the queue again after messages were returned to it.
const READ_BACKOFF: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(60));
/// Backoff before held messages are tried again, unless others arrive.
const HOLD_BACKOFF: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(10));
/// Longest time for which messages are held. After 30 minutes, RabbitMQ by default closes their channel.
const HOLD_TIME_MAX: Duration = Duration::from_secs(20 * 60);

/// Moves items from the queue to the leader.
pub(super) struct Pump {
    broker: Arc<dyn Broker>,
    prefetch: u16,
    uploader: Uploader,
    dead_letters: DeadLetters,
    /// Items that are being uploaded, or are held.
    pub(super) backlog: Backlog,
    /// Number of messages that were read.
    read: u64,
}

/// Messages that are read and not stored.
#[derive(Default)]
struct Held {
    /// Items, in the parts in which they are uploaded.
    items: Vec<Vec<Entry>>,
    runs: VecDeque<RunEntry>,
}

impl Held {
    fn items_len(&self) -> usize {
        self.items.iter().map(Vec::len).sum()
    }

    fn len(&self) -> usize {
        self.items_len() + self.runs.len()
    }

    fn is_empty(&self) -> bool {
        self.items.is_empty() && self.runs.is_empty()
    }

    /// Returns the deliveries in the order in which they came.
    fn into_deliveries(self) -> Vec<Delivery> {
        let items = self.items.into_iter().flatten().map(|entry| (entry.number, entry.delivery));
        let mut all: Vec<_> = items.chain(self.runs.into_iter().map(|run| (run.number, run.delivery))).collect();
        all.sort_by_key(|(number, _)| *number);
        all.into_iter().map(|(_, delivery)| delivery).collect()
    }
}

impl Pump {
    pub(super) fn new(broker: Arc<dyn Broker>, prefetch: u16, uploader: Uploader, dead_letters: DeadLetters) -> Self {
        Self { broker, prefetch: prefetch.max(1), uploader, dead_letters, backlog: Backlog::default(), read: 0 }
    }

    /// Runs until `shutdown`. Then finishes the request in flight and returns all other messages to the queue.
    pub(super) async fn run(mut self, shutdown: CancellationToken) {
        let mut backoff = Backoff::new(READ_BACKOFF.0, READ_BACKOFF.1);
        while let Some(consumer) = shutdown.run_until_cancelled(self.consume()).await {
            match consumer {
                Ok(mut consumer) => {
                    let held = self.upload_from(&mut *consumer, &mut backoff, &shutdown).await;
                    // Otherwise, this consumer would get the messages again.
                    drop(consumer);
                    acknowledge::requeue_all(held.into_deliveries()).await;
                    self.backlog.set(0);
                }
                Err(error) => tracing::error!(%error, "cannot read the queue"),
            }
            shutdown.run_until_cancelled(sleep(backoff.next_wait())).await;
        }
    }

    /// Starts reading the queue as soon as there is a leader that can store items. Without one, messages would only be
    /// returned to the queue, and each return counts as a delivery.
    async fn consume(&self) -> Result<Box<dyn Consumer>, BrokerError> {
        self.uploader.leader_ready().await;
        self.broker.consume(self.prefetch).await
    }

    /// Uploads items until `shutdown`, or until no leader is ready. Returns the messages that are not stored.
    async fn upload_from(
        &mut self,
        consumer: &mut dyn Consumer,
        backoff: &mut Backoff,
        shutdown: &CancellationToken,
    ) -> Held {
        let (mut held, mut held_since) = (Held::default(), Instant::now());
        let mut retry = Backoff::new(HOLD_BACKOFF.0, HOLD_BACKOFF.1);
        loop {
            let first = tokio::select! {
                biased;
                () = shutdown.cancelled() => return held,
                first = consumer.next() => Some(first),
                () = async { sleep(retry.next_wait()).await }, if !held.is_empty() => None,
            };
            if held.is_empty() {
                held_since = Instant::now();
                retry.reset();
            }
            if let Some(first) = first {
                self.batch(first, consumer, &mut held).await;
            }
            if held.is_empty() {
                continue;
            }
            self.backlog.set(held.items_len());
            match self.upload(&mut held, shutdown).await {
                Uploaded::Done => backoff.reset(),
                Uploaded::Nothing if shutdown.run_until_cancelled(self.uploader.has_leader()).await == Some(true) => {}
                Uploaded::Nothing | Uploaded::Stopped => return held,
            }
            self.backlog.set(held.items_len());
            let len = held.len();
            // After a lost connection, the held messages arrive once more.
            if len > usize::from(self.prefetch) || (len > 0 && held_since.elapsed() > HOLD_TIME_MAX) {
                return held;
            }
        }
    }

    /// Uploads the items, and then the messages about runs.
    async fn upload(&mut self, held: &mut Held, shutdown: &CancellationToken) -> Uploaded {
        let mut items = None;
        if !held.items.is_empty() {
            items = Some(self.uploader.upload(&mut held.items, shutdown).await);
            self.backlog.set(held.items_len());
        }
        let stored = items == Some(Uploaded::Done);
        // Without a leader, the items have used up the time for an upload.
        let is_stuck = items == Some(Uploaded::Nothing)
            && (held.runs.is_empty() || shutdown.run_until_cancelled(self.uploader.has_leader()).await != Some(true));
        let runs = if is_stuck {
            None
        } else {
            Box::pin(self.uploader.upload_runs(&mut held.runs, &held.items, stored, shutdown)).await
        };
        // A stored run does not show that the leader can store items.
        runs.filter(|runs| *runs != Uploaded::Done).or(items).or(runs).unwrap_or(Uploaded::Nothing)
    }

    /// Adds a delivery and all others that have arrived to `held`, up to the limits of a batch. Messages that cannot be
    /// read become dead letters.
    async fn batch(&mut self, first: Delivery, consumer: &mut dyn Consumer, held: &mut Held) {
        // While one half of the prefetch is uploaded, the other half arrives.
        let len_max = usize::from(self.prefetch).div_ceil(2).min(ItemsRequest::ENTRIES_MAX);
        let (mut batch, mut size) = (Vec::new(), 0);
        let mut next = Some(first);
        while let Some(delivery) = next {
            size += delivery.message.body.len();
            self.read += 1;
            match Content::of(&delivery.message) {
                Ok(Content::Item(item)) => batch.push(Entry::new(delivery, item, self.read)),
                Ok(Content::Run(run)) => {
                    held.runs.push_back(Entry::new(delivery, run, self.read));
                    break;
                }
                Err(reason) => acknowledge::reject(delivery, &reason, &self.dead_letters).await,
            }
            let is_full = batch.len() >= len_max || size >= BATCH_SIZE_MAX;
            next = if is_full { None } else { consumer.next().now_or_never() };
        }
        held.items.extend(Some(batch).filter(|batch| !batch.is_empty()));
    }
}
