//! Reads items from the queue and uploads them to the leader. A message is acknowledged only once its item is stored.
//!
//! A batch consists of everything that arrived while the previous one was uploaded. A single item is uploaded at once,
//! and batches grow with the load. A full batch need not wait: see [`overlap`]. A message about a run ends a batch, and is
//! uploaded after it.
//!
//! A message that returns to the queue counts as delivered, and RabbitMQ allows few deliveries under a policy. So the
//! consumer holds the messages that a ready leader fails to store, and tries them again. It returns them if there is no
//! such leader, and then reads no more until there is one.
//!
//! The messages about one item are stored in the order of the queue. One manager at a time consumes ([`standby`]), it begins
//! at the oldest message that is not stored, and it uploads none before those that it must wait for ([`unacknowledged`]). So a
//! manager that was frozen may still upload what it holds: each message is either known, or the next of its item.

mod acknowledge;
mod attempt;
mod batch;
mod entry;
mod overlap;
mod standby;
#[cfg(test)]
mod tests;
mod unacknowledged;
mod upload;

use std::{sync::Arc, time::Duration};

use metrics::gauge;
use symphony_protocols::{
    backoff::Backoff,
    broker::{Broker, BrokerError, server::SoleConsumer},
};
use tokio::{sync::watch, time::sleep};
use tokio_util::sync::CancellationToken;

pub(super) use self::upload::{Timeouts, Uploader};
use self::{
    batch::{Batch, BatchEnd, Reader},
    unacknowledged::Unacknowledged,
    upload::Uploaded,
};
use super::{backlog::Backlog, dead_letters::DeadLetters};

/// Backoff before reading the queue again after messages were returned to it.
const READ_BACKOFF_MIN: Duration = Duration::from_millis(250);
const READ_BACKOFF_MAX: Duration = Duration::from_secs(60);
/// Backoff before held messages are tried again, unless others arrive.
const HOLD_BACKOFF_MIN: Duration = Duration::from_millis(250);
const HOLD_BACKOFF_MAX: Duration = Duration::from_secs(10);
/// Longest time for which messages are held. After 30 minutes, RabbitMQ by default closes their channel.
const HOLD_TIME_MAX: Duration = Duration::from_secs(20 * 60);

/// Moves items from the queue to the leader.
pub(crate) struct QueueConsumer {
    broker: Arc<dyn Broker>,
    prefetch: u16,
    uploader: Uploader,
    dead_letters: DeadLetters,
    /// Messages that are being uploaded, or are held.
    pub(crate) backlog: Backlog,
    pub(crate) is_consuming: watch::Sender<bool>,
    /// See [`READ_BACKOFF_MIN`].
    backoff: Backoff,
}

impl QueueConsumer {
    pub(crate) fn new(broker: Arc<dyn Broker>, prefetch: u16, uploader: Uploader, dead_letters: DeadLetters) -> Self {
        let backoff = Backoff::new(READ_BACKOFF_MIN, READ_BACKOFF_MAX);
        Self {
            broker,
            prefetch: prefetch.max(1),
            uploader,
            dead_letters,
            backlog: Backlog::default(),
            is_consuming: watch::Sender::default(),
            backoff,
        }
    }

    /// Runs until `shutdown`. Then finishes the requests in flight and returns all other messages to the queue.
    pub(crate) async fn run(mut self, shutdown: CancellationToken) {
        self.set_consuming(false);
        while let Some(consumer) = shutdown.run_until_cancelled(Box::pin(self.consume())).await {
            match consumer {
                Ok(consumer) => Box::pin(self.run_subscription(consumer, &shutdown)).await,
                Err(error) => tracing::error!(%error, "cannot read the queue"),
            }
            shutdown.run_until_cancelled(sleep(self.backoff.next_wait())).await;
        }
    }

    /// Starts reading the queue as soon as there is a leader that can store items. Without one, messages would only be
    /// returned to the queue, and each return counts as a delivery.
    async fn consume(&self) -> Result<SoleConsumer, BrokerError> {
        if let Some(server) = self.broker.server() {
            return Ok(standby::wait(server, &self.uploader, self.prefetch).await);
        }
        // Only one process can open this queue.
        self.uploader.leader_ready().await;
        Ok(SoleConsumer { consumer: self.broker.consume(self.prefetch).await?, ended: CancellationToken::new() })
    }

    /// Uploads the messages of one subscription, and returns the rest to the queue.
    async fn run_subscription(&mut self, SoleConsumer { consumer, ended }: SoleConsumer, shutdown: &CancellationToken) {
        tracing::info!("this manager consumes the queue");
        self.set_consuming(true);
        let mut reader = Reader::new(consumer, self.prefetch);
        let mut unacknowledged = Unacknowledged::default();
        let check = self.uploader.check.clone();
        let backlog = self.backlog.clone();
        let is_shared = self.broker.server().is_some();
        tokio::select! {
            biased;
            () = ended.cancelled() => self.backoff.reset(),
            () = self.upload_from(&mut reader, &mut unacknowledged, shutdown) => {}
            never = standby::claim(&check), if is_shared => match never {},
            () = standby::cut_off(&check, &backlog), if is_shared => {
                tracing::warn!("no leader is ready for this manager: leaving the queue to others");
            }
        }
        // The reader is closed first, because it would get the messages again.
        let mut deliveries = unacknowledged.into_deliveries();
        deliveries.extend(reader.close());
        acknowledge::requeue_all(deliveries).await;
        self.backlog.set(0);
        self.set_consuming(false);
    }

    fn set_consuming(&self, is_consuming: bool) {
        self.is_consuming.send_replace(is_consuming);
        gauge!("symphony_manager_consuming").set(u8::from(is_consuming));
    }

    /// Uploads messages until `shutdown`, or until no leader is ready. Leaves those that are not stored in `held`.
    async fn upload_from(
        &mut self,
        reader: &mut Reader,
        unacknowledged: &mut Unacknowledged,
        shutdown: &CancellationToken,
    ) {
        let mut retry = Backoff::new(HOLD_BACKOFF_MIN, HOLD_BACKOFF_MAX);
        loop {
            let Batch { items, end, .. } = tokio::select! {
                biased;
                () = shutdown.cancelled() => return,
                batch = reader.next_batch() => batch,
                () = async { sleep(retry.next_wait()).await }, if !unacknowledged.is_empty() => Batch::default(),
            };
            if unacknowledged.is_empty() {
                retry.reset();
            }
            let run = match end {
                Some(BatchEnd::Run(run)) => Some(run),
                Some(BatchEnd::Unreadable(delivery, reason)) => {
                    acknowledge::reject(delivery, &reason, &self.dead_letters).await;
                    None
                }
                None => None,
            };
            let uploaded = match (unacknowledged.is_empty() && run.is_none(), items.is_empty()) {
                (true, true) => continue,
                (true, false) => self.upload_overlapping(items, reader, unacknowledged, shutdown).await,
                (false, _) => {
                    unacknowledged.push_items(items);
                    run.into_iter().for_each(|run| unacknowledged.push_run(run));
                    while let Some(run) = reader.next_run() {
                        unacknowledged.push_run(run);
                    }
                    self.backlog.set(unacknowledged.len());
                    self.uploader.upload(unacknowledged, shutdown).await
                }
            };
            self.backlog.set(unacknowledged.len());
            match uploaded {
                Uploaded::Done => self.backoff.reset(),
                Uploaded::Nothing if unacknowledged.is_empty() => {}
                Uploaded::Nothing if shutdown.run_until_cancelled(self.uploader.has_leader()).await == Some(true) => {}
                Uploaded::Nothing | Uploaded::Stopped => return,
            }
            if unacknowledged.since().is_some_and(|since| since.elapsed() > HOLD_TIME_MAX) {
                return;
            }
        }
    }
}
