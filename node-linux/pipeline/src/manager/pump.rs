//! Reads items from the queue and uploads them to the leader. A message is acknowledged only once its item is stored.
//!
//! A batch consists of everything that arrived while the previous one was uploaded. A single item is uploaded at once,
//! and batches grow with the load. A full batch need not wait: see [`overlap`]. A message about a run ends a batch, and is
//! uploaded after it.
//!
//! A message that returns to the queue counts as delivered, and RabbitMQ allows few deliveries under a policy. So the
//! pump holds the messages that a ready leader fails to store, and tries them again. It returns them if there is no
//! such leader, and then reads no more until there is one.

mod acknowledge;
mod batch;
mod entry;
mod overlap;
mod runs;
#[cfg(test)]
mod tests;
mod upload;

use std::{collections::VecDeque, sync::Arc, time::Duration};

use symphony_protocols::{
    backoff::Backoff,
    broker::{Broker, BrokerError, Consumer, Delivery},
};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::{
    batch::{Batch, BatchEnd, Reader},
    entry::Entry,
    runs::RunEntry,
    upload::Uploaded,
};
pub(super) use self::{
    entry::is_about_run,
    upload::{Timeouts, Uploader},
};
use super::{dead_letters::DeadLetters, pipeline_api::Backlog};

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
    /// See [`READ_BACKOFF`].
    backoff: Backoff,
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

    /// Returns whether a message has been held for too long.
    fn is_overdue(&self) -> bool {
        let items = self.items.iter().flatten().map(|entry| entry.arrived);
        items.chain(self.runs.iter().map(|run| run.arrived)).min().is_some_and(|first| first.elapsed() > HOLD_TIME_MAX)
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
        let backoff = Backoff::new(READ_BACKOFF.0, READ_BACKOFF.1);
        Self { broker, prefetch: prefetch.max(1), uploader, dead_letters, backlog: Backlog::default(), backoff }
    }

    /// Runs until `shutdown`. Then finishes the requests in flight and returns all other messages to the queue.
    pub(super) async fn run(mut self, shutdown: CancellationToken) {
        while let Some(consumer) = shutdown.run_until_cancelled(self.consume()).await {
            match consumer {
                Ok(consumer) => {
                    let mut reader = Reader::new(consumer, self.prefetch);
                    let mut deliveries = self.upload_from(&mut reader, &shutdown).await.into_deliveries();
                    // The reader is closed first, because it would get the messages again.
                    deliveries.extend(reader.close());
                    acknowledge::requeue_all(deliveries).await;
                    self.backlog.set(0);
                }
                Err(error) => tracing::error!(%error, "cannot read the queue"),
            }
            shutdown.run_until_cancelled(sleep(self.backoff.next_wait())).await;
        }
    }

    /// Starts reading the queue as soon as there is a leader that can store items. Without one, messages would only be
    /// returned to the queue, and each return counts as a delivery.
    async fn consume(&self) -> Result<Box<dyn Consumer>, BrokerError> {
        self.uploader.leader_ready().await;
        self.broker.consume(self.prefetch).await
    }

    /// Uploads items until `shutdown`, or until no leader is ready. Returns the messages that are not stored.
    async fn upload_from(&mut self, reader: &mut Reader, shutdown: &CancellationToken) -> Held {
        let mut held = Held::default();
        let mut retry = Backoff::new(HOLD_BACKOFF.0, HOLD_BACKOFF.1);
        loop {
            let Batch { items, end, .. } = tokio::select! {
                biased;
                () = shutdown.cancelled() => return held,
                batch = reader.next_batch() => batch,
                () = async { sleep(retry.next_wait()).await }, if !held.is_empty() => Batch::default(),
            };
            if held.is_empty() {
                retry.reset();
            }
            match end {
                Some(BatchEnd::Run(run)) => held.runs.push_back(run),
                Some(BatchEnd::Unreadable(delivery, reason)) => {
                    acknowledge::reject(delivery, &reason, &self.dead_letters).await;
                }
                None => {}
            }
            let uploaded = match (held.is_empty(), items.is_empty()) {
                (true, true) => continue,
                (true, false) => self.upload_overlapping(items, reader, &mut held.items, shutdown).await,
                (false, _) => self.upload(items, &mut held, shutdown).await,
            };
            match uploaded {
                Uploaded::Done => self.backoff.reset(),
                Uploaded::Nothing if shutdown.run_until_cancelled(self.uploader.has_leader()).await == Some(true) => {}
                Uploaded::Nothing | Uploaded::Stopped => return held,
            }
            // After a lost connection, the held messages arrive once more.
            if held.len() > usize::from(self.prefetch) || held.is_overdue() {
                return held;
            }
        }
    }

    /// Uploads a batch, then the held items, and then the messages about runs.
    async fn upload(&mut self, batch: Vec<Entry>, held: &mut Held, shutdown: &CancellationToken) -> Uploaded {
        held.items.extend(Some(batch).filter(|batch| !batch.is_empty()));
        self.backlog.set(held.items_len());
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
}
