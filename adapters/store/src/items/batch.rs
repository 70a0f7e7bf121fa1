//! Messages that are checked, and are to be stored in one transaction.
//!
//! Parsed JSON can take a hundred times the memory of its text. So only the first items of a large batch stay parsed.

use std::{borrow::Cow, collections::BTreeMap};

use sha2::{Digest, Sha256};
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::reading::ItemReading,
    item::{Item, Money, weight::Weight},
    records::Incoming,
};

use crate::items::misread;
use crate::query::{row, value};

/// The argument of `Store::store_batch`.
#[derive(Clone, Default)]
pub struct MessageBatch {
    pub(super) messages: Vec<Message>,
    /// The weight of all messages so far.
    weight: Weight,
}

/// A valid message.
#[derive(Clone)]
pub(super) struct Message {
    /// The id of the message, as it was sent.
    pub(super) id: String,
    pub(super) body_hash: String,
    pub(super) item_id: String,
    pub(super) site: String,
    pub(super) scraped_at_ms: i64,
    /// Whether the sender has given the time. Otherwise the transaction sets it.
    pub(super) has_time: bool,
    pub(super) queued_at_ms: Option<i64>,
    pub(super) delivered_at_ms: Option<i64>,
    pub(super) price: Option<Money>,
    pub(super) reading: ItemReading,
    /// The id under which the item is stored, if that is not `item_id`.
    pub(super) stored_id: Option<String>,
    pub(super) weight: Weight,
    content: Content,
}

#[derive(Clone)]
enum Content {
    Parsed(Item),
    Json(String),
}

impl MessageBatch {
    /// Adds a message whose JSON has this `weight`. `readings` tell how some messages were read, by their ids.
    ///
    /// # Errors
    /// [`DatabaseError::Invalid`] for a message that can never be stored. The batch stays as it is.
    pub fn push(
        &mut self,
        Incoming { message_id, item, queued_at_ms, delivered_at_ms }: Incoming,
        readings: &BTreeMap<String, ItemReading>,
        weight: Weight,
    ) -> Result<(), DatabaseError> {
        value::check_key("message id", &message_id)?;
        value::check_key("id of the item", &item.id)?;
        value::check_key("site of the item", &item.site)?;

        let stays_parsed = !(self.weight + weight).exceeds(Weight::STEP_MAX);
        self.messages.push(Message {
            body_hash: body_hash(&item)?,
            item_id: item.id.clone(),
            site: item.site.clone(),
            scraped_at_ms: item.scraped_at_ms,
            has_time: true,
            queued_at_ms,
            delivered_at_ms,
            price: item.price().map(|(_, price)| price),
            reading: readings.get(&message_id).copied().unwrap_or_default(),
            stored_id: None,
            weight,
            content: if stays_parsed { Content::Parsed(item) } else { Content::Json(value::json(&item)?) },
            id: message_id,
        });
        self.weight += weight;
        Ok(())
    }

    /// Works like [`MessageBatch::push`] for an item that gets the time at which it is stored. It is never late.
    pub fn push_without_time(
        &mut self,
        incoming: Incoming,
        readings: &BTreeMap<String, ItemReading>,
        weight: Weight,
    ) -> Result<(), DatabaseError> {
        self.push(incoming, readings, weight)?;
        self.messages.last_mut().into_iter().for_each(|message| message.has_time = false);
        Ok(())
    }

    /// Adds the messages of another batch after its own.
    pub fn append(&mut self, other: Self) {
        self.messages.extend(other.messages);
        self.weight += other.weight;
    }

    /// Returns the weight of all messages.
    pub fn weight(&self) -> Weight {
        self.weight
    }

    /// Returns the number of the messages.
    pub fn len(&self) -> usize {
        self.messages.len()
    }

    /// Returns whether it has no message.
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Returns site and id of the items that a scraper could not compare with the database.
    pub fn uncompared(&self) -> impl Iterator<Item = (&str, &str)> {
        let uncompared = self.messages.iter().filter(|message| message.reading.uncompared);
        uncompared.map(|message| (message.site.as_str(), message.item_id.as_str()))
    }

    /// Has items stored under other ids. `stored_id` returns that id, if there is one.
    pub fn replace_ids(&mut self, stored_id: impl Fn(&str) -> Option<String>) {
        self.messages.iter_mut().for_each(|message| message.stored_id = stored_id(&message.item_id));
    }
}

impl Message {
    /// Returns the id of the item's row.
    pub(super) fn key(&self) -> String {
        value::text(self.stored_id.as_ref().unwrap_or(&self.item_id))
    }

    /// Returns the item as it will be stored.
    pub(super) fn into_item(self) -> Result<Item, DatabaseError> {
        let id = self.key();
        let item = match self.content {
            Content::Parsed(item) => item,
            Content::Json(json) => row::parse(&json)?,
        };
        Ok(Item { id, scraped_at_ms: self.scraped_at_ms, ..value::storable(item)? })
    }

    /// Returns whether this or an earlier release gives the message this hash.
    pub(super) fn has_hash(&self, hash: &str) -> Result<bool, DatabaseError> {
        if self.body_hash == hash {
            return Ok(true);
        }
        let item = match &self.content {
            Content::Parsed(item) => Cow::Borrowed(item),
            Content::Json(json) => Cow::Owned(row::parse(json)?),
        };
        Ok(misread::versions(&item).any(|item| body_hash(&item).is_ok_and(|it| it == hash)))
    }
}

/// Returns the SHA-256 of an item without the time when it was scraped, because an unchanged page repeats its message.
fn body_hash(item: &Item) -> Result<String, DatabaseError> {
    let Item { id, site, url, title, fields, scraped_at_ms: _ } = item;
    // Every map keeps its keys sorted, so equal items have the same JSON.
    Ok(hex::encode(Sha256::digest(value::json(&(id, site, url, title, fields))?)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn item() -> Item {
        Item {
            id: "a1".into(),
            site: "shop".into(),
            url: "http://shop/1".into(),
            title: "Lamp".into(),
            fields: [("price".to_owned(), json!({"amount": "12.30", "currency": "EUR"}))].into(),
            scraped_at_ms: 1,
        }
    }

    #[test]
    fn the_hash_covers_all_of_an_item_but_its_time() {
        let hash = body_hash(&item()).unwrap();
        assert_eq!(body_hash(&Item { scraped_at_ms: 2, ..item() }).unwrap(), hash);
        let price = json!({"amount": "12.31", "currency": "EUR"});
        for other in [
            Item { id: "a2".into(), ..item() },
            Item { site: "x".into(), ..item() },
            Item { url: "x".into(), ..item() },
            Item { title: "x".into(), ..item() },
            Item { fields: [("price".to_owned(), price)].into(), ..item() },
        ] {
            assert_ne!(body_hash(&other).unwrap(), hash);
        }
    }

    /// This fails if some crate turns on serde_json's feature `preserve_order`.
    #[test]
    fn the_order_of_members_does_not_change_the_hash() {
        let [one, other] = [r#"{"a": [{"x": 1, "y": 2}]}"#, r#"{"a": [{"y": 2, "x": 1}]}"#]
            .map(|fields| body_hash(&Item { fields: serde_json::from_str(fields).unwrap(), ..item() }).unwrap());
        assert_eq!(one, other);
    }

    #[test]
    fn the_hash_is_the_one_in_existing_databases() {
        let hash = "1feae90af93437d8059e88f26839cfa3ab51b98858a391aa8065dd92829b582c";
        assert_eq!(body_hash(&item()).unwrap(), hash);
    }
}
