//! Subscribes to the queue of requests, and declares it.

use std::time::Duration;

use lapin::{
    Channel,
    options::{BasicConsumeOptions, BasicQosOptions, QueueDeclareOptions, QueueDeleteOptions},
    types::FieldTable,
};
use tokio::time::{sleep, timeout};

use super::{
    REPLY_TIMEOUT,
    link::OpenConnection,
    topology::{ACCESS_REFUSED, NOT_FOUND, PRECONDITION_FAILED, QueueKind, Topology, code, declare_one, inspect},
};

/// Requests that are handled at once. It is also the prefetch, so a frozen process holds no more.
const CONCURRENCY: u16 = 8;

/// Time between checks whether the queue still counts its consumers.
const WATCH_INTERVAL: Duration = Duration::from_secs(5);
/// Checks in a row without a consumer after which a subscription counts as lost. A quorum queue also shows none while it
/// elects its leader.
const UNSEEN_CHECKS_MAX: u32 = 3;

/// The queue, and the type that it should have.
#[derive(Clone, Copy)]
pub(super) struct RequestQueue<'a> {
    pub(super) topology: &'a Topology,
    pub(super) kind: QueueKind,
}

/// The requests, and the channel on which to answer them.
pub(super) struct Subscription {
    pub(super) channel: Channel,
    pub(super) requests: lapin::Consumer,
}

impl RequestQueue<'_> {
    /// Subscribes. The queue is declared only if the account may read it, so no request waits where nobody can read it.
    pub(super) async fn subscribe(self, connection: &OpenConnection) -> lapin::Result<Subscription> {
        match self.consume(connection).await {
            Ok(subscription) if self.kind == QueueKind::Quorum && self.is_own_classic(connection).await? => {
                // The new queue keeps the name, so the scrapers need not learn of the change. The requests
                // in the old queue are lost, and their scrapers repeat them.
                let name = self.topology.requests();
                tracing::info!(queue = %name, "replacing the classic queue of requests by a quorum queue");
                subscription.channel.close(200, "replacing the queue".into()).await?;
                connection.open_channel().await?.queue_delete(name.clone(), QueueDeleteOptions::default()).await?;
            }
            Err(error) if code(&error) == Some(NOT_FOUND) => {}
            subscribed => return subscribed,
        }
        self.declare(connection, self.kind).await?;
        self.consume(connection).await
    }

    /// Returns when the queue has forgotten its consumers. RabbitMQ does not tell them if a quorum queue goes down, and
    /// version 3.10 not even if another manager has replaced it.
    pub(super) async fn forgets_consumers(self, connection: &OpenConnection) {
        let mut unseen_checks = 0;
        while unseen_checks < UNSEEN_CHECKS_MAX {
            sleep(WATCH_INTERVAL).await;
            let queue = async { inspect(&connection.open_channel().await?, self.topology.requests()).await };
            match timeout(REPLY_TIMEOUT, queue).await {
                Ok(Ok(queue)) if queue.consumer_count() > 0 => unseen_checks = 0,
                // RabbitMQ logs each refusal, so an account that may not count stops asking.
                Ok(Err(error)) if code(&error) == Some(ACCESS_REFUSED) => std::future::pending().await,
                // During an alarm, RabbitMQ reads nothing from this connection. The probe reports that.
                _ if connection.why_blocked().is_some() => {}
                _ => unseen_checks += 1,
            }
        }
    }

    /// Returns whether the queue is the classic one that Symphony declares. One with other arguments is the operator's,
    /// and is used as it is.
    async fn is_own_classic(self, connection: &OpenConnection) -> lapin::Result<bool> {
        // With relaxed checks, the default of Amazon MQ, a quorum queue also accepts a declaration as classic. No classic
        // queue accepts one as quorum.
        Ok(!self.accepts(connection, QueueKind::Quorum).await? && self.accepts(connection, QueueKind::Classic).await?)
    }

    /// Returns whether the existing queue accepts a declaration with this type.
    async fn accepts(self, connection: &OpenConnection, kind: QueueKind) -> lapin::Result<bool> {
        match self.declare(connection, kind).await {
            Err(error) if matches!(code(&error), Some(PRECONDITION_FAILED | ACCESS_REFUSED)) => Ok(false),
            declared => declared.map(|()| true),
        }
    }

    async fn declare(self, connection: &OpenConnection, kind: QueueKind) -> lapin::Result<()> {
        let arguments = Topology::request_arguments(kind);
        declare_one(&connection.connection, self.topology.requests(), QueueDeclareOptions::durable(), arguments).await
    }

    async fn consume(self, connection: &OpenConnection) -> lapin::Result<Subscription> {
        let channel = connection.open_channel().await?;
        channel.basic_qos(CONCURRENCY, BasicQosOptions { global: false }).await?;
        let queue = self.topology.requests().clone();
        let options = BasicConsumeOptions::default();
        let requests = channel.basic_consume(queue, "".into(), options, FieldTable::default()).await?;
        Ok(Subscription { channel, requests })
    }
}
