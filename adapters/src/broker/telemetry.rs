//! Metrics of both brokers.

use metrics::counter;

/// Counts a message that the broker has on stable storage.
pub(super) fn published(broker: &'static str) {
    counter!("symphony_broker_published_total", "broker" => broker).increment(1);
}

/// Counts a delivery to a consumer, including redeliveries.
pub(super) fn delivered(broker: &'static str) {
    counter!("symphony_broker_delivered_total", "broker" => broker).increment(1);
}

/// Counts a message that was moved to the dead-letter queue.
pub(super) fn rejected(broker: &'static str) {
    counter!("symphony_broker_rejected_total", "broker" => broker).increment(1);
}
