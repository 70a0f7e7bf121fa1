//! Reads items from the queue and uploads them to the leader. A message is acknowledged only once its item is stored.
//!
//! A batch consists of everything that arrived while the previous one was uploaded. A single item is uploaded at once,
//! and batches grow with the load.
//!
//! A message that returns to the queue counts as delivered, and RabbitMQ allows few deliveries under a policy. So the
//! pump holds the messages that a ready leader fails to store, and tries them again. It returns them if there is no
//! such leader, and then reads no more until there is one.

mod acknowledge;
mod entry;
#[cfg(test)]
mod tests;
mod upload;

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use symphony_adapters::{
    backoff::Backoff,
    broker::{Broker, BrokerError, Consumer, Delivery},
};
use symphony_model::api::ItemsRequest;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

pub(super) use self::upload::{Timeouts, Uploader};
use self::{entry::Entry, upload::Uploaded};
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
}

impl Pump {
    pub(super) fn new(broker: Arc<dyn Broker>, prefetch: u16, uploader: Uploader, dead_letters: DeadLetters) -> Self {
        Self { broker, prefetch: prefetch.max(1), uploader, dead_letters, backlog: Backlog::default() }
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
                    acknowledge::requeue_all(held.into_iter().flatten().map(|entry| entry.delivery).collect()).await;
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
    ) -> Vec<Vec<Entry>> {
        let (mut held, mut held_since) = (Vec::new(), Instant::now());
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
                held.extend(Some(self.batch(first, consumer).await).filter(|batch| !batch.is_empty()));
            }
            if held.is_empty() {
                continue;
            }
            self.backlog.set(held.iter().map(Vec::len).sum());
            match self.uploader.upload(&mut held, shutdown).await {
                Uploaded::Done => backoff.reset(),
                Uploaded::Nothing if shutdown.run_until_cancelled(self.uploader.has_leader()).await == Some(true) => {}
                Uploaded::Nothing | Uploaded::Stopped => return held,
            }
            let len = held.iter().map(Vec::len).sum();
            self.backlog.set(len);
            // After a lost connection, the held messages arrive once more.
            if len > usize::from(self.prefetch) || (len > 0 && held_since.elapsed() > HOLD_TIME_MAX) {
                return held;
            }
        }
    }

    /// Returns the items of a delivery and of all others that have arrived, up to the limits of a batch. Messages that are
    /// no item become dead letters.
    async fn batch(&self, first: Delivery, consumer: &mut dyn Consumer) -> Vec<Entry> {
        // While one half of the prefetch is uploaded, the other half arrives.
        let len_max = usize::from(self.prefetch).div_ceil(2).min(ItemsRequest::ENTRIES_MAX);
        let (mut batch, mut size) = (Vec::new(), 0);
        let mut next = Some(first);
        while let Some(delivery) = next {
            size += delivery.message.body.len();
            match Entry::parse(delivery) {
                Ok(entry) => batch.push(entry),
                Err((delivery, reason)) => acknowledge::reject(delivery, &reason, &self.dead_letters).await,
            }
            let is_full = batch.len() >= len_max || size >= BATCH_SIZE_MAX;
            next = if is_full { None } else { consumer.next().now_or_never() };
        }
        batch
    }
}
