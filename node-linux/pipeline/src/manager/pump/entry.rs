//! An item on its way from the queue to the leader, with the message that brought it.

use symphony_adapters::{
    broker::{Delivery, Message},
    unix_time::now_ms,
};
use symphony_model::item::Item;
use symphony_service::format::unknown::Parsed;

/// An unacknowledged message and its item.
pub(super) struct Entry {
    pub(super) delivery: Delivery,
    pub(super) item: Item,
    /// Milliseconds since the Unix epoch.
    pub(super) delivered_at_ms: i64,
}

impl Entry {
    /// Parses a message.
    ///
    /// # Errors
    /// Returns the delivery with the reason if the message is no item.
    #[expect(clippy::result_large_err, reason = "the caller rejects the delivery")]
    pub(super) fn parse(delivery: Delivery) -> Result<Self, (Delivery, String)> {
        match parse(&delivery.message) {
            Ok(item) => Ok(Self { delivery, item, delivered_at_ms: now_ms() }),
            Err(reason) => Err((delivery, reason)),
        }
    }

    pub(super) fn message_id(&self) -> &str {
        &self.delivery.message.id
    }
}

fn parse(message: &Message) -> Result<Item, String> {
    if message.id.is_empty() {
        return Err("the message has no id".into());
    }
    if message.id.len() > Message::PROPERTY_LEN_MAX {
        return Err(format!("the id has {} bytes, more than {}", message.id.len(), Message::PROPERTY_LEN_MAX));
    }
    // Other programs can publish messages that ours would refuse.
    if message.body.len() > Message::BODY_LEN_MAX {
        return Err(format!("the body has {} bytes, more than {}", message.body.len(), Message::BODY_LEN_MAX));
    }
    if let Ok(item) = serde_json::from_slice::<Parsed<Item>>(Item::json_of(&message.content_type, &message.body)?) {
        return Ok(item.accept("message in the queue"));
    }
    // This explains why it is no item of this version.
    Item::from_message(&message.content_type, &message.body)
}
