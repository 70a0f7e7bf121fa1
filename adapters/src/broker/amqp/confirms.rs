//! Publishes messages in batches, and waits for their confirms.
//!
//! A batch consists of the messages that arrived while earlier batches were in flight. It has a channel to itself, so
//! RabbitMQ can confirm it with one frame.
//!
//! A message that no queue accepts is returned just before its confirm. lapin attaches it to the next confirm on the
//! channel, which may be that of another message. So if any message is returned, the whole batch counts as returned.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::try_join_all;
use lapin::{
    BasicProperties, Channel, Confirmation, Connection,
    options::{BasicPublishOptions, ConfirmSelectOptions},
    types::ShortString,
};
use tokio::{
    sync::{Mutex, mpsc, oneshot},
    time::timeout,
};

use super::topology::explain;
use crate::{broker::BrokerError, task};

/// Longest wait for a confirm, including the wait for earlier batches.
pub(super) const CONFIRM_TIMEOUT: Duration = Duration::from_secs(15);
/// Batches in flight. RabbitMQ reads one while it writes the other to disk.
const CHANNELS: usize = 2;
/// Most messages in a batch.
const BATCH_LEN_MAX: usize = 256;

/// A message and its queue.
#[derive(Clone)]
pub(super) struct Publication {
    pub(super) queue: ShortString,
    pub(super) id: String,
    pub(super) body: Bytes,
    pub(super) properties: BasicProperties,
}

/// The tasks that publish to one queue. They end when this is dropped.
pub(super) struct Confirms(mpsc::Sender<Unconfirmed>);

impl Confirms {
    pub(super) fn spawn(connection: &Arc<Connection>) -> Self {
        let (sender, receiver) = mpsc::channel(BATCH_LEN_MAX);
        let receiver = Arc::new(Mutex::new(receiver));
        for _ in 0..CHANNELS {
            task::spawn(publish_batches(Arc::downgrade(connection), receiver.clone()));
        }
        Self(sender)
    }

    /// Publishes a message, and waits until the broker has confirmed it.
    pub(super) async fn publish(&self, publication: Publication) -> Result<(), BrokerError> {
        let id = publication.id.clone();
        let (result, confirmed) = oneshot::channel();
        let confirmed = timeout(CONFIRM_TIMEOUT, async {
            self.0.send(Unconfirmed { publication, result }).await.ok()?;
            confirmed.await.ok()
        });
        confirmed.await.ok().flatten().unwrap_or_else(|| {
            Err(BrokerError::NotConfirmed { id, reason: format!("no answer within {} s", CONFIRM_TIMEOUT.as_secs()) })
        })
    }
}

struct Unconfirmed {
    publication: Publication,
    result: oneshot::Sender<Result<(), BrokerError>>,
}

async fn publish_batches(connection: Weak<Connection>, waiting: Arc<Mutex<mpsc::Receiver<Unconfirmed>>>) {
    let mut idle = None;
    loop {
        let mut batch = Vec::new();
        if waiting.lock().await.recv_many(&mut batch, BATCH_LEN_MAX).await == 0 {
            return;
        }
        batch.retain(|unconfirmed| !unconfirmed.result.is_closed());
        if batch.is_empty() {
            continue;
        }
        let Some(connection) = connection.upgrade() else { return };
        // After a timeout, all callers have already given up.
        if let Ok(confirms) = timeout(CONFIRM_TIMEOUT, publish_batch(&connection, &mut idle, &batch)).await {
            report(batch, &confirms);
        }
    }
}

/// Returns the confirms in the order of the batch. The channel is kept in `idle` only if all are positive.
///
/// A channel of RabbitMQ 3.10 that first publishes while the queue elects a leader remembers the node that is down, and
/// refuses every message from then on.
async fn publish_batch(
    connection: &Connection,
    idle: &mut Option<Channel>,
    batch: &[Unconfirmed],
) -> lapin::Result<Vec<Confirmation>> {
    let channel = match idle.take() {
        Some(channel) if channel.status().connected() => channel,
        _ => {
            let channel = connection.create_channel().await?;
            channel.confirm_select(ConfirmSelectOptions::default()).await?;
            channel
        }
    };
    let confirms = try_join_all(batch.iter().map(|unconfirmed| publish(&channel, &unconfirmed.publication))).await?;
    *idle = confirms.iter().all(Confirmation::is_ack).then_some(channel);
    Ok(confirms)
}

async fn publish(channel: &Channel, publication: &Publication) -> lapin::Result<Confirmation> {
    let Publication { queue, body, properties, .. } = publication;
    let options = BasicPublishOptions { mandatory: true, immediate: false };
    channel.basic_publish("".into(), queue.clone(), options, body, properties.clone()).await?.await
}

/// Sends each caller its result.
fn report(batch: Vec<Unconfirmed>, confirms: &lapin::Result<Vec<Confirmation>>) {
    let has_return = |confirm| matches!(confirm, &(Confirmation::Ack(Some(_)) | Confirmation::Nack(Some(_))));
    let is_returned = confirms.iter().flatten().any(has_return);
    for (index, Unconfirmed { publication: Publication { id, .. }, result }) in batch.into_iter().enumerate() {
        let _ = result.send(match confirms {
            Err(error) => Err(BrokerError::Disconnected(explain(error))),
            Ok(_) if is_returned => Err(BrokerError::Unroutable(id)),
            Ok(confirms) if confirms.get(index).is_some_and(Confirmation::is_ack) => Ok(()),
            Ok(_) => Err(BrokerError::NotConfirmed { id, reason: "the broker could not store it".into() }),
        });
    }
}
