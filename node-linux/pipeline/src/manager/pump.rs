//! Reads items from the queue and uploads them to the leader. A message is acknowledged only once its item is stored.
//!
//! A batch consists of everything that arrived while the previous one was uploaded. A single item is uploaded at once,
//! and batches grow with the load.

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
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub(super) use self::upload::{Timeouts, Uploader};
use self::{entry::Entry, upload::Uploaded};
use super::{dead_letters::DeadLetters, pipeline_api::Backlog};

/// Size of the message bodies at which a batch is full, in bytes. The last message may exceed it.
const BATCH_SIZE_MAX: usize = 1024 * 1024;
/// Backoff before reading the queue again if the leader is ready but stores nothing. RabbitMQ counts deliveries and moves
/// a message to the dead-letter queue after 1000 of them: with the longest wait, that takes more than half a day.
const READ_BACKOFF: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(60));

/// Moves items from the queue to the leader.
pub(super) struct Pump {
    broker: Arc<dyn Broker>,
    prefetch: u16,
    uploader: Uploader,
    dead_letters: DeadLetters,
    /// Items of the batch that is being uploaded.
    pub(super) backlog: Backlog,
}

impl Pump {
    pub(super) fn new(broker: Arc<dyn Broker>, prefetch: u16, uploader: Uploader, dead_letters: DeadLetters) -> Self {
        Self { broker, prefetch: prefetch.max(1), uploader, dead_letters, backlog: Backlog::default() }
    }

    /// Runs until `shutdown`. Then finishes the request in flight and returns all other messages to the queue.
    pub(super) async fn run(self, shutdown: CancellationToken) {
        let mut backoff = Backoff::new(READ_BACKOFF.0, READ_BACKOFF.1);
        while let Some(consumer) = shutdown.run_until_cancelled(self.consume()).await {
            match consumer {
                Ok(mut consumer) => self.upload_from(&mut *consumer, &mut backoff, &shutdown).await,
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

    /// Uploads items until `shutdown`, or until the leader stores none.
    async fn upload_from(&self, consumer: &mut dyn Consumer, backoff: &mut Backoff, shutdown: &CancellationToken) {
        while let Some(first) = shutdown.run_until_cancelled(consumer.next()).await {
            let batch = self.batch(first, consumer).await;
            if !batch.is_empty() {
                self.backlog.set(batch.len());
                let uploaded = self.uploader.upload(batch, shutdown).await;
                self.backlog.set(0);
                if uploaded != Uploaded::Done {
                    return;
                }
                backoff.reset();
            }
        }
    }

    /// Returns the items of a delivery and of all others that have arrived, up to the limits of a batch. Messages that are
    /// no item go to the dead-letter queue.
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
