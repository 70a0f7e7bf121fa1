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
    topology::{DELETION_GRACE, NOT_FOUND, Topology, code, explain},
};
use crate::broker::{BrokerError, Depth, Message, telemetry};

/// Publishes to the queue and to the dead-letter queue.
pub(super) struct Publisher {
    /// A connection without consumers. When RabbitMQ is short of memory, it stops reading from connections that
    /// publish, and acknowledgements must still get through.
    pub(super) link: Link,
    topology: Topology,
    /// The result of declaring the queues again. It is locked meanwhile.
    declaring: Mutex<Result<(), String>>,
    /// Allows one reader of the dead-letter queue at a time. A second reader could find the queue empty.
    pub(super) reading_dead_letters: Mutex<()>,
}

impl Publisher {
    pub(super) fn new(link: Link, topology: Topology) -> Self {
        Self { link, topology, declaring: Mutex::new(Ok(())), reading_dead_letters: Mutex::default() }
    }

    /// See [`crate::broker::Broker::publish`].
    pub(super) async fn publish(&self, message: &Message) -> Result<(), BrokerError> {
        message.check()?;
        self.publish_with(message, headers::for_message(message)?).await
    }

    /// Publishes a dead letter to the queue again. Its size is not checked, because it may exceed today's limits.
    pub(super) async fn replay(&self, message: &Message) -> Result<(), BrokerError> {
        self.publish_with(message, headers::for_replay(message)?).await
    }

    async fn publish_with(&self, message: &Message, properties: BasicProperties) -> Result<(), BrokerError> {
        let connection = self.link.connection()?;
        let queue = self.topology.queue().clone();
        let id = message.id.clone();
        let body = message.body.clone();
        self.send(&connection, Publication { queue, id, body, properties }).await?;
        telemetry::published(NAME);
        Ok(())
    }

    /// See [`crate::broker::Broker::bury`].
    pub(super) async fn bury(&self, message: &Message, reason: &str) -> Result<(), BrokerError> {
        let body = Bytes::copy_from_slice(message.head());
        self.publish_dead_letter(&self.letter(&message.id, body, &headers::identity(message)?, reason)).await?;
        telemetry::rejected(NAME);
        Ok(())
    }

    /// Returns the dead letter of a message that is rejected now.
    pub(super) fn letter(&self, id: &str, body: Bytes, original: &BasicProperties, reason: &str) -> Publication {
        let properties = headers::for_dead_letter(original, reason);
        Publication { queue: self.topology.dead().clone(), id: id.to_owned(), body, properties }
    }

    /// Publishes a dead letter. Waits up to [`CONFIRM_TIMEOUT`] for a connection.
    pub(super) async fn publish_dead_letter(&self, letter: &Publication) -> Result<(), BrokerError> {
        let connection = timeout(CONFIRM_TIMEOUT, self.link.connected())
            .await
            .map_err(|_| BrokerError::Disconnected("no connection to publish the dead letter on".into()))?;
        let sent = self.send(&connection, letter.clone()).await;
        if let Err(BrokerError::Unroutable(_)) = sent {
            // `send` has declared the missing queue.
            return self.send(&connection, letter.clone()).await;
        }
        sent
    }

    /// Returns how many messages the queues hold. Declares a missing one.
    pub(super) async fn depth(&self, connection: &OpenConnection) -> Result<Depth, BrokerError> {
        let mut depth = self.topology.depth(&connection.connection).await;
        if depth.as_ref().is_err_and(|error| code(error) == Some(NOT_FOUND)) {
            self.declare_again(connection).await.map_err(BrokerError::Disconnected)?;
            depth = self.topology.depth(&connection.connection).await;
        }
        depth.map_err(|error| BrokerError::Disconnected(explain(&error)))
    }

    async fn send(&self, connection: &OpenConnection, publication: Publication) -> Result<(), BrokerError> {
        connection.check_blocked()?;
        let is_dead = publication.queue == *self.topology.dead();
        let confirms = if is_dead { &connection.dead_letters } else { &connection.messages };
        let sent = confirms.publish(publication).await;
        if let Err(BrokerError::Unroutable(_)) = sent {
            self.declare_again(connection).await.map_err(BrokerError::Disconnected)?;
        }
        sent
    }

    /// Declares the queues again after one was deleted, so that the next attempt succeeds. The error is the reason in
    /// words.
    async fn declare_again(&self, connection: &OpenConnection) -> Result<(), String> {
        let Ok(mut declared) = self.declaring.try_lock() else {
            // Another request has found the queue missing: wait until that one has declared it.
            return self.declaring.lock().await.clone();
        };
        tracing::error!(queue = %self.topology.queue(), "a queue is missing: declaring it again");
        *declared = Ok(());
        sleep(DELETION_GRACE).await;
        let answer = timeout(REPLY_TIMEOUT, self.topology.declare(&connection.connection)).await;
        *declared = answer.unwrap_or_else(|_| Err("the broker did not declare the queues in time".into()));
        declared.clone().inspect_err(|reason| tracing::error!(reason, "cannot declare the queues"))
    }
}
