//! The only consumer of the queue.
//!
//! `x-single-active-consumer` cannot be added to an existing queue, and quorum queues ignore the flag `exclusive`. So a
//! consumer reads the queue's number of consumers after it has subscribed, and then every two seconds. It leaves if that
//! number is higher than *expected*: itself, plus the dead consumers that RabbitMQ still counts after the crash of a node.
//!
//! The subscription is never cancelled, and no message is requeued: the next consumer could begin before all are back,
//! and some versions put them at the end of the queue. Closing the channel returns them in one step and in order.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use tokio::{sync::oneshot, time::sleep};

use super::{AmqpConsumer, End, Subscriber, Subscription, reply};
use crate::{
    broker::{
        BrokerError,
        amqp::{
            link::{Link, OpenConnection},
            publisher::Publisher,
            topology::{ACCESS_REFUSED, NOT_FOUND, Topology, code, explain, inspect},
            unsettled::Return,
        },
        server::{Occupancy, SoleConsumer},
    },
    task,
};

/// Time between checks whether the queue has got another consumer, such as another program.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);

/// Checks in a row after which a subscription counts as lost, if the queue shows no consumer and delivers nothing. A queue
/// that is busy, or elects its leader, also shows none for a moment.
const UNSEEN_CHECKS_MAX: u32 = 10;

const NOT_ALONE: &str = "the queue has another consumer";

/// See [`crate::broker::server::QueueServer::occupancy`].
pub(in crate::broker::amqp) async fn occupancy(
    link: &Link,
    topology: &Topology,
    publisher: &Publisher,
) -> Result<Occupancy, BrokerError> {
    let connection = link.connected().await;
    match async { inspect(&connection.open_channel().await?, topology.queue()).await }.await {
        Ok(queue) if queue.consumer_count() > 0 => {
            link.refusal.send_replace(None);
            Ok(Occupancy::Taken { consumers: queue.consumer_count(), ready: queue.message_count() })
        }
        Ok(queue) if queue.message_count() > 0 => Ok(Occupancy::Vacant),
        Ok(_) => Ok(Occupancy::Idle),
        Err(error) if code(&error) == Some(ACCESS_REFUSED) => Ok(Occupancy::Hidden),
        Err(error) if code(&error) == Some(NOT_FOUND) => {
            // This declares the queue again.
            let declared = publisher.depth(&connection).await;
            link.refusal.send_replace(declared.as_ref().err().map(|error| error.to_string().into()));
            declared.map(|_| Occupancy::Idle)
        }
        Err(error) => Err(BrokerError::Disconnected(explain(&error))),
    }
}

/// See [`crate::broker::server::QueueServer::consume_alone`]. A task subscribes, so that a cancelled call leaves no
/// subscription behind.
pub(in crate::broker::amqp) async fn consume(
    link: Arc<Link>,
    topology: Topology,
    publisher: Arc<Publisher>,
    prefetch: u16,
    dead: u32,
) -> Result<SoleConsumer, BrokerError> {
    let connection = link.connection()?;
    let (consumer, subscriber) = AmqpConsumer::new(link, topology, publisher, prefetch);
    let (begun, result) = oneshot::channel();
    task::spawn(async move { subscriber.run_alone(&connection, dead.saturating_add(1), begun).await });
    result.await.unwrap_or_else(|_| Err(NOT_ALONE.into())).map_err(BrokerError::Disconnected)?;
    Ok(SoleConsumer { ended: consumer.dropped.clone(), consumer: Box::new(consumer) })
}

impl Subscriber {
    /// Subscribes, tells `begun`, and passes deliveries on until the end. Drops `begun` if the queue has more consumers
    /// than `expected`.
    async fn run_alone(&self, connection: &OpenConnection, expected: u32, begun: oneshot::Sender<Result<(), String>>) {
        let subscription = self.open(connection, Return::Together).await;
        self.link.refusal.send_replace(subscription.as_ref().err().cloned());
        let mut subscription = match subscription {
            Ok(subscription) => subscription,
            Err(failure) => return drop(begun.send(Err(failure.reason))),
        };
        let consumers = self.consumers(connection).await;
        if consumers.is_none_or(|consumers| consumers <= expected) && begun.send(Ok(())).is_ok() {
            let forward = self.forward_alone(&mut subscription, connection, consumers.map(|_| expected));
            if let Some(Some(reason)) = self.dropped.run_until_cancelled(forward).await {
                tracing::warn!(queue = %self.topology.queue(), reason, "not consuming");
            }
        }
        self.dropped.cancel();
        // If this is lost, the end of the connection returns the messages.
        let _ = reply(subscription.channel.close(200, "not consuming".into())).await;
    }

    /// Returns why the subscription has ended; none if the consumer was dropped.
    async fn forward_alone(
        &self,
        subscription: &mut Subscription,
        connection: &OpenConnection,
        expected: Option<u32>,
    ) -> Option<String> {
        tokio::select! {
            end = self.forward(subscription) => match end {
                End::Dropped => None,
                End::Cancelled => Some("the connection was closed, or the queue was deleted".into()),
                End::Failed(error) => Some(explain(&error)),
            },
            reason = self.watch_consumers(connection, expected) => Some(reason.into()),
        }
    }

    /// Returns a reason to end the subscription: the queue has more consumers than `expected`, or has forgotten this one.
    /// `expected` is none if the account may not count them.
    async fn watch_consumers(&self, connection: &OpenConnection, expected: Option<u32>) -> &'static str {
        let Some(mut expected) = expected else { return std::future::pending().await };
        let mut unseen_checks = 0;
        // RabbitMQ does not tell the consumers of a queue that goes down. Only the next subscription gets an error.
        while unseen_checks < UNSEEN_CHECKS_MAX {
            sleep(WATCH_INTERVAL).await;
            let consumers = self.consumers(connection).await;
            let has_received = self.has_received.swap(false, Ordering::Relaxed);
            unseen_checks = if consumers == Some(0) && !has_received { unseen_checks + 1 } else { 0 };
            match consumers {
                None | Some(0) => {}
                Some(consumers) if consumers > expected => return NOT_ALONE,
                // A dead consumer that RabbitMQ has forgotten must not leave room for a live one.
                Some(consumers) => expected = consumers,
            }
        }
        "the queue no longer shows this consumer"
    }

    /// Returns the number of consumers, or 0 if there is no answer. Returns none if the account may not ask.
    async fn consumers(&self, connection: &OpenConnection) -> Option<u32> {
        let counted = reply(async {
            match inspect(&connection.open_channel().await?, self.topology.queue()).await {
                Err(error) if code(&error) == Some(ACCESS_REFUSED) => Ok(None),
                queue => queue.map(|queue| Some(queue.consumer_count())),
            }
        });
        counted.await.unwrap_or(Some(0))
    }
}
