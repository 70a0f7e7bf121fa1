//! Publishes items, and retries until the broker confirms them. Items that no queue accepts are dead letters.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use futures_util::{StreamExt as _, stream::FuturesUnordered};
use serde::Serialize;
use symphony_adapters::{
    backoff::Backoff,
    broker::{Broker, BrokerError, Message},
    unix_time::now_ms,
};
use symphony_model::{change::reading::ItemReading, item::Item, secret::Redacted};
use tokio::{io, sync::mpsc, time::timeout};
use tokio_util::sync::CancellationToken;

use super::run_messages::RunReporter;
use crate::{
    progress::Meter,
    state::{
        journal::Journal,
        ledger::{Confirmation, Publication},
    },
};

/// Most items in a batch. As many may wait between the crawl and the publisher. If more pile up, the crawl waits.
pub(crate) const BATCH_LEN_MAX: usize = 256;

/// Longest time for which items are collected. Each batch costs a sync of the journal and one of the queue.
const LINGER: Duration = Duration::from_millis(100);

/// Longest wait for a confirm before the item is published again.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(30);
const BACKOFF_FIRST: Duration = Duration::from_millis(100);
const BACKOFF_LONGEST: Duration = Duration::from_secs(15);
/// Longest wait for confirms after a shutdown. Unconfirmed items are published at the next start.
const GRACE: Duration = Duration::from_secs(3);

/// Publishes items.
pub(crate) struct Publisher<'a> {
    pub(crate) broker: &'a Arc<dyn Broker>,
    /// Publishes the start of the run, which must precede its items in the queue.
    pub(crate) reporter: Option<&'a RunReporter<'a>>,
    pub(crate) meter: &'a Meter,
    pub(crate) shutdown: &'a CancellationToken,
    /// Whether the last attempt to publish has failed. The log tells only when that begins and ends.
    pub(crate) is_failing: AtomicBool,
}

/// How the broker has accepted a message.
enum Accepted {
    Queued,
    /// No queue accepts the message, for this reason.
    DeadLetter(String),
}

impl Publisher<'_> {
    /// Publishes the items of a crawl in batches, until their channel is closed and empty, or until [`GRACE`] after a
    /// shutdown. Returns the broker's response to each item that it has confirmed or made a dead letter.
    pub(crate) async fn drain(
        &self,
        journal: &mut Journal,
        mut from_differ: mpsc::Receiver<Publication>,
    ) -> io::Result<Vec<Confirmation>> {
        let mut confirmations = Vec::new();
        let mut batch = Vec::new();
        while from_differ.recv_many(&mut batch, BATCH_LEN_MAX).await > 0 {
            let fill = async {
                while batch.len() < BATCH_LEN_MAX {
                    let free = BATCH_LEN_MAX - batch.len();
                    if from_differ.recv_many(&mut batch, free).await == 0 {
                        break;
                    }
                }
            };
            // The batch is what has arrived when it is full, or when the time is over.
            let _ = timeout(LINGER, fill).await;

            // The journal comes first, so that the next run can publish the batch after a crash.
            journal.sending(&batch).await?;
            let is_confirmed = self.publish(journal, &batch, &mut confirmations).await?;
            batch.clear();
            if !is_confirmed {
                break;
            }
        }
        Ok(confirmations)
    }

    /// Publishes a batch that is in the journal, and adds the broker's responses to `confirmations`. Returns false if a
    /// shutdown has ended the wait for them.
    pub(crate) async fn publish(
        &self,
        journal: &mut Journal,
        batch: &[Publication],
        confirmations: &mut Vec<Confirmation>,
    ) -> io::Result<bool> {
        let unconfirmed: FuturesUnordered<_> = batch
            .iter()
            .map(|publication| async move { (publication, self.until_confirmed(publication).await) })
            .collect();
        // Confirmations that arrive together share a write to the journal.
        let mut unconfirmed = unconfirmed.ready_chunks(BATCH_LEN_MAX);

        let grace = async {
            self.shutdown.cancelled().await;
            tokio::time::sleep(GRACE).await;
        };
        tokio::pin!(grace);

        loop {
            let sent = tokio::select! {
                sent = unconfirmed.next() => sent,
                () = &mut grace => {
                    let waiting = unconfirmed.get_ref().len();
                    tracing::info!(waiting, "unconfirmed items are sent at the next start");
                    return Ok(false);
                }
            };
            let Some(sent) = sent else { return Ok(true) };

            journal.sent(&sent).await?;
            for (_, confirmation) in sent {
                self.meter.confirmed();
                match &confirmation.outcome {
                    Ok(_queued_at_ms) => self.meter.published(),
                    Err(_dead_letter_reason) => self.meter.refused(),
                }
                confirmations.push(confirmation);
            }
        }
    }

    /// Publishes one item again and again, until the broker has confirmed it or has made it a dead letter.
    async fn until_confirmed(&self, publication: &Publication) -> Confirmation {
        let id = publication.id();
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        let message = Message {
            id: publication.message_id.to_string(),
            content_type: Item::CONTENT_TYPE.to_owned(),
            body: Bytes::from(body(&publication.item, publication.reading).unwrap_or_default()),
        };

        loop {
            let reason = match timeout(CONFIRM_TIMEOUT, self.publish_or_bury(&message)).await {
                Ok(Ok(accepted)) => {
                    if self.is_failing.swap(false, Ordering::Relaxed) {
                        tracing::info!("the broker takes messages again");
                    }
                    let outcome = match accepted {
                        Accepted::Queued => Ok(now_ms()),
                        Accepted::DeadLetter(fault) => {
                            let Item { id: item, url, .. } = &publication.item;
                            tracing::error!(item, url = %Redacted(url), fault, "this item is a dead letter: no queue takes it");
                            Err(fault.into())
                        }
                    };
                    return Confirmation { id, outcome };
                }
                Ok(Err(error)) => error.to_string(),
                Err(_) => "no confirmation in time".to_owned(),
            };

            let delay = backoff.next_wait();
            self.meter.publish_failed(&reason);
            if !self.is_failing.swap(true, Ordering::Relaxed) {
                tracing::warn!(reason, "the broker takes no messages: trying until it does");
            }
            tracing::debug!(message_id = message.id, reason, ?delay, "not published yet");
            tokio::time::sleep(delay).await;
        }
    }

    /// Makes one attempt to publish a message. A message that no queue can ever accept becomes a dead letter.
    async fn publish_or_bury(&self, message: &Message) -> Result<Accepted, BrokerError> {
        if let Some(reporter) = self.reporter {
            reporter.before_item().await?;
        }

        match self.broker.publish(message).await {
            Ok(()) => Ok(Accepted::Queued),
            Err(BrokerError::Unfit(fault)) => {
                self.broker.bury(message, &fault).await?;
                Ok(Accepted::DeadLetter(fault))
            }
            Err(error) => Err(error),
        }
    }
}

/// Returns the body of an item's message.
pub(super) fn body(item: &Item, reading: ItemReading) -> serde_json::Result<Vec<u8>> {
    #[derive(Serialize)]
    struct Body<'a> {
        #[serde(flatten)]
        item: &'a Item,
        #[serde(skip_serializing_if = "ItemReading::is_plain")]
        reading: ItemReading,
    }
    serde_json::to_vec(&Body { item, reading })
}
