//! Acknowledgements. If one fails, the message comes again, and the leader recognises it by its id.

use std::{future::Future, time::Duration};

use futures_util::{StreamExt as _, stream};
use metrics::counter;
use symphony_protocols::broker::{BrokerError, Delivery};
use tokio::time::timeout;

use crate::dead_letters::DeadLetters;

/// Time for the broker to take an acknowledgement. A dead letter first needs a connection and the confirm of its copy: if
/// this limit came first, the next delivery would make another copy.
const ACKNOWLEDGE_TIMEOUT: Duration = Duration::from_secs(45);

/// Messages returned to the queue at once.
const REQUEUES_MAX: usize = 16;

/// Removes a message from the queue, because its item is stored.
pub(super) async fn ack(delivery: Delivery) {
    let id = delivery.message.id.clone();
    finish("acked", &id, delivery.ack()).await;
}

/// Removes a message about a run from the queue. It has a metric of its own.
pub(super) async fn ack_run(delivery: Delivery) {
    let id = delivery.message.id.clone();
    wait_for_broker("acked", &id, delivery.ack()).await;
}

/// Returns messages to the queue.
pub(super) async fn requeue_all(deliveries: Vec<Delivery>) {
    let requeue = |delivery: Delivery| async move {
        let id = delivery.message.id.clone();
        finish("requeued", &id, delivery.requeue()).await;
    };
    stream::iter(deliveries).for_each_concurrent(REQUEUES_MAX, requeue).await;
}

/// Makes a message that can never be stored a dead letter.
pub(super) async fn reject(delivery: Delivery, reason: &str, dead_letters: &DeadLetters) {
    let id = delivery.message.id.clone();
    tracing::warn!(message_id = id, reason, "dead letter");
    finish("rejected", &id, dead_letters.reject(delivery, reason)).await;
}

async fn finish(outcome: &'static str, id: &str, acknowledged: impl Future<Output = Result<(), BrokerError>>) {
    if wait_for_broker(outcome, id, acknowledged).await {
        counter!("symphony_manager_messages_total", "outcome" => outcome).increment(1);
    }
}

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
