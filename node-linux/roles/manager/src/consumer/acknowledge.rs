//! Tells the broker what has become of a message: it is stored, returns to the queue, or is a dead letter.
//!
//! If that fails, the broker delivers the message again, and the leader recognises it by its id.

use std::{future::Future, time::Duration};

use futures_util::{StreamExt as _, stream};
use metrics::counter;
use symphony_adapters::broker::{BrokerError, Delivery};
use tokio::time::timeout;

use crate::dead_letters::DeadLetters;

/// Longest wait for the broker to take an acknowledgement.
///
/// It is long because of dead letters: the broker's client first connects, publishes a copy and waits for its confirm. If this
/// timeout ended that work, the next delivery of the message would make a second copy.
const ACKNOWLEDGE_TIMEOUT: Duration = Duration::from_secs(45);

/// Most messages that are being returned to the queue at the same time.
const REQUEUES_MAX: usize = 16;

/// Removes a message from the queue, because its item is stored.
pub(super) async fn ack(delivery: Delivery) {
    let id = delivery.message.id.clone();
    wait_and_count("acked", &id, delivery.ack()).await;
}

/// Removes a message about a run from the queue. The caller counts it, because runs have a metric of their own.
pub(super) async fn ack_run(delivery: Delivery) {
    let id = delivery.message.id.clone();
    wait_for_broker("acked", &id, delivery.ack()).await;
}

/// Returns messages to the queue.
pub(super) async fn requeue_all(deliveries: Vec<Delivery>) {
    let requeue = |delivery: Delivery| async move {
        let id = delivery.message.id.clone();
        wait_and_count("requeued", &id, delivery.requeue()).await;
    };
    stream::iter(deliveries).for_each_concurrent(REQUEUES_MAX, requeue).await;
}

/// Makes a message that can never be stored a dead letter.
pub(super) async fn reject(delivery: Delivery, reason: &str, dead_letters: &DeadLetters) {
    let id = delivery.message.id.clone();
    tracing::warn!(message_id = id, reason, "dead letter");
    wait_and_count("rejected", &id, dead_letters.reject(delivery, reason)).await;
}

/// Waits for the broker, and counts the message under `outcome` if the broker has taken the acknowledgement.
async fn wait_and_count(outcome: &'static str, id: &str, acknowledged: impl Future<Output = Result<(), BrokerError>>) {
    if wait_for_broker(outcome, id, acknowledged).await {
        counter!("symphony_manager_messages_total", "outcome" => outcome).increment(1);
    }
}

/// Returns whether the broker has taken an acknowledgement in time, and warns if not.
async fn wait_for_broker(
    outcome: &'static str,
    id: &str,
    acknowledged: impl Future<Output = Result<(), BrokerError>>,
) -> bool {
    let error = match timeout(ACKNOWLEDGE_TIMEOUT, acknowledged).await {
        Ok(Ok(())) => return true,
        Ok(Err(error)) => error.to_string(),
        Err(_) => format!("no answer within {ACKNOWLEDGE_TIMEOUT:?}"),
    };
    tracing::warn!(message_id = id, outcome, error, "not acknowledged: the message will be delivered again");
    false
}
