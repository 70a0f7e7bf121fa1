//! Marks that vanish with the queue.
//!
//! AMQP does not tell whether a queue is the one that was there before. But RabbitMQ deletes the bindings of a queue
//! with it, and an auto-delete exchange with its last binding. So a mark is such an exchange, bound to the queue. It is
//! internal, so nobody can publish to it.

use lapin::{
    ExchangeKind,
    options::{ExchangeDeclareOptions, ExchangeDeleteOptions, QueueBindOptions},
    types::{FieldTable, ShortString},
};

use super::{
    link::OpenConnection,
    topology::{ACCESS_REFUSED, NOT_FOUND, Topology, code, explain},
};
use crate::broker::BrokerError;

/// See [`crate::broker::server::QueueServer::set_mark`].
pub(super) async fn set(connection: &OpenConnection, topology: &Topology, mark: &str) -> Result<(), BrokerError> {
    let name = exchange(topology, mark)?;
    let channel = connection.open_channel().await.map_err(failed)?;
    let options = ExchangeDeclareOptions { durable: true, auto_delete: true, internal: true, ..Default::default() };
    let declared = channel.exchange_declare(name.clone(), ExchangeKind::Fanout, options, FieldTable::default());
    declared.await.map_err(failed)?;
    let queue = topology.queue().clone();
    let options = QueueBindOptions::default();
    let bound = channel.queue_bind(queue, name.clone(), "".into(), options, FieldTable::default()).await;
    if bound.is_err()
        && let Ok(channel) = connection.open_channel().await
    {
        // An exchange that never had a binding would stay for ever.
        let _ = channel.exchange_delete(name, ExchangeDeleteOptions { if_unused: true, nowait: false }).await;
    }
    bound.map_err(failed)
}

/// See [`crate::broker::server::QueueServer::has_mark`].
pub(super) async fn exists(connection: &OpenConnection, topology: &Topology, mark: &str) -> Result<bool, BrokerError> {
    let name = exchange(topology, mark)?;
    let channel = connection.open_channel().await.map_err(failed)?;
    let options = ExchangeDeclareOptions { passive: true, ..Default::default() };
    match channel.exchange_declare(name, ExchangeKind::Fanout, options, FieldTable::default()).await {
        Ok(()) => Ok(true),
        Err(error) if code(&error) == Some(NOT_FOUND) => Ok(false),
        Err(error) => Err(failed(error)),
    }
}

/// Returns the name of a mark's exchange: `QUEUE.mark.MARK`.
pub(super) fn exchange(topology: &Topology, mark: &str) -> Result<ShortString, BrokerError> {
    ShortString::try_new(format!("{}.mark.{mark}", topology.queue()))
        .map_err(|_| BrokerError::Configuration("the name of the queue is too long for a mark".into()))
}

fn failed(error: lapin::Error) -> BrokerError {
    match code(&error) {
        Some(ACCESS_REFUSED) => BrokerError::Configuration(explain(&error)),
        _ => BrokerError::Disconnected(explain(&error)),
    }
}
