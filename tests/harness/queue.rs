//! Messages and waits for tests of the queue.

use std::sync::Arc;

use symphony_adapters::{
    broker::{self, Broker, Consumer, Delivery, Depth, Message},
    tls::Tls,
};
use symphony_model::item::Item;
use symphony_test_support::{in_time, until};

use crate::database::item;

/// Returns the message for the item with this number.
#[must_use]
pub fn item_message(number: usize) -> Message {
    let body = item(number).to_message().expect("JSON").into();
    Message { id: format!("message-{number}"), content_type: Item::CONTENT_TYPE.into(), body }
}

/// Opens a broker and waits until it can be used.
pub async fn ready(url: &str, queue: &str) -> Arc<dyn Broker> {
    let broker = broker::open(url, queue, None, &Tls::new(None).unwrap()).await.unwrap();
    until("a broker that is ready", async || broker.health().ok()).await;
    broker
}

/// Returns a message with the body `body of ID`.
#[must_use]
pub fn message(id: &str) -> Message {
    Message { id: id.into(), content_type: "text/plain".into(), body: format!("body of {id}").into() }
}

/// Returns the next delivery.
///
/// # Panics
/// If there is none in time.
pub async fn next(consumer: &mut Box<dyn Consumer>) -> Delivery {
    in_time(consumer.next()).await.expect("a delivery in time")
}

/// Waits until the broker has these numbers of ready messages and dead letters.
pub async fn settles_at(broker: &Arc<dyn Broker>, ready: u64, dead: u64) {
    let expected = Depth { ready, dead };
    until(&format!("{expected:?}"), async || broker.depth().await.ok().filter(|depth| *depth == expected)).await;
}
