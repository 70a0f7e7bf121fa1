//! Publishing with confirms, to the queue and to the dead-letter queue.

use bytes::Bytes;
use lapin::BasicProperties;
use tokio::{
    sync::Mutex,
    time::{sleep, timeout},
};

use super::{
    NAME, REPLY_TIMEOUT,
    confirms::{CONFIRM_TIMEOUT, Publication},
    headers,
    link::{Link, OpenConnection},
    topology::{DELETION_GRACE, Topology, explain},
};
use crate::broker::{BrokerError, Message, telemetry};

/// Publishes to the queue and to the dead-letter queue.
pub(super) struct Publisher {
    /// A connection without consumers. When RabbitMQ is short of memory, it stops reading from connections that
    /// publish, and acknowledgements must still get through.
    pub(super) link: Link,
    topology: Topology,
    declaring: Mutex<()>,
    /// Allows one reader of the dead-letter queue at a time. A second reader could find the queue empty.
    pub(super) reading_dead_letters: Mutex<()>,
}

impl Publisher {
    pub(super) fn new(link: Link, topology: Topology) -> Self {
        Self { link, topology, declaring: Mutex::default(), reading_dead_letters: Mutex::default() }
    }

    /// See [`crate::broker::Broker::publish`].
    pub(super) async fn publish(&self, message: &Message) -> Result<(), BrokerError> {
        message.check()?;
        self.publish_unchecked(message).await
    }

    /// Publishes a message without a check of its size. Dead letters may exceed today's limits.
    pub(super) async fn publish_unchecked(&self, message: &Message) -> Result<(), BrokerError> {
        let connection = self.link.connection()?;
        let properties = headers::of_message(message)?;
        let (queue, id, body) = (self.topology.queue().clone(), message.id.clone(), message.body.clone());
        self.send(&connection, Publication { queue, id, body, properties }).await?;
        telemetry::published(NAME);
        Ok(())
    }

    /// See [`crate::broker::Broker::bury`].
    pub(super) async fn bury(&self, message: &Message, reason: &str) -> Result<(), BrokerError> {
        self.publish_dead_letter(&message.id, message.head(), &headers::identity(message)?, reason).await?;
        telemetry::rejected(NAME);
        Ok(())
    }

    /// Publishes a message to the dead-letter queue. Waits up to [`CONFIRM_TIMEOUT`] for a connection.
    pub(super) async fn publish_dead_letter(
        &self,
        id: &str,
        body: &[u8],
        original: &BasicProperties,
        reason: &str,
    ) -> Result<(), BrokerError> {
        let connection = timeout(CONFIRM_TIMEOUT, self.link.connected())
            .await
            .map_err(|_| BrokerError::Disconnected("no connection to publish the dead letter on".into()))?;
        let letter = Publication {
            queue: self.topology.dead().clone(),
            id: id.to_owned(),
            body: Bytes::copy_from_slice(body),
            properties: headers::of_dead_letter(original, reason),
        };
        let sent = self.send(&connection, letter.clone()).await;
        if let Err(BrokerError::Unroutable(_)) = sent {
            // `send` has declared the missing queue.
            return self.send(&connection, letter).await;
        }
        sent
    }

    async fn send(&self, connection: &OpenConnection, publication: Publication) -> Result<(), BrokerError> {
        connection.check_blocked()?;
        let is_dead = publication.queue == *self.topology.dead();
        let confirms = if is_dead { &connection.dead_letters } else { &connection.messages };
        let sent = confirms.publish(publication).await;
        if let Err(BrokerError::Unroutable(_)) = sent {
            self.declare_again(connection).await;
        }
        sent
    }

    /// Declares the queues again after one was deleted, so that the next attempt succeeds.
    async fn declare_again(&self, connection: &OpenConnection) {
        let Ok(_guard) = self.declaring.try_lock() else {
            // Another message has found the queue missing: wait until that one has declared it.
            drop(self.declaring.lock().await);
            return;
        };
        tracing::error!(queue = %self.topology.queue(), "a queue is missing: declaring it again");
        sleep(DELETION_GRACE).await;
        let declared = timeout(REPLY_TIMEOUT, async { self.topology.declare(&connection.open_channel().await?).await });
        match declared.await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => tracing::error!(reason = explain(&error), "cannot declare the queues"),
            Err(_) => tracing::error!("cannot declare the queues: the broker did not answer in time"),
        }
    }
}
