//! The ids of the messages that were received, by which a repetition is recognised.

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::Deserialize;
use sha2::{Digest, Sha256};
use symphony_model::{
    change::MessageKind,
    item::{Item, Money},
    records::{Incoming, Outcome},
};
use symphony_protocols::sql::DatabaseError;

use crate::items::misread;
use crate::query::value::{self, batch_row};
use crate::write::Write;

const INSERT: &str = "
    INSERT INTO inbox
        (message_id, body_hash, item_id, scraped_at_ms, queued_at_ms, delivered_at_ms, price, term, stored_at_ms)
    SELECT value ->> 0 AS message_id, value ->> 1 AS body_hash, value ->> 2 AS item_id,
        CAST(value ->> 3 AS BIGINT) AS scraped_at_ms, CAST(value ->> 4 AS BIGINT) AS queued_at_ms,
        CAST(value ->> 5 AS BIGINT) AS delivered_at_ms, value ->> 6 AS price, $2, $3
    FROM jsonb_array_elements($1::jsonb) WHERE true ON CONFLICT (message_id) DO NOTHING RETURNING message_id";

const SELECT: &str = "
    SELECT message_id, body_hash, scraped_at_ms FROM inbox
    WHERE message_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

batch_row! {
    struct NewMessage<'a> for INSERT {
        message_id: String,
        body_hash: String,
        item_id: &'a str,
        scraped_at_ms: i64,
        queued_at_ms: Option<i64>,
        delivered_at_ms: Option<i64>,
        price: Option<Money>,
    }
}

/// A valid message.
pub(crate) struct Message<'a> {
    row: NewMessage<'a>,
    item: &'a Item,
}

/// A message as it was first received.
#[derive(Deserialize)]
struct FirstRow {
    message_id: String,
    body_hash: String,
    scraped_at_ms: Option<i64>,
}

impl<'a> Message<'a> {
    pub(crate) fn new(incoming: &'a Incoming) -> Result<Self, DatabaseError> {
        let &Incoming { ref message_id, ref item, queued_at_ms, delivered_at_ms } = incoming;
        check_message(incoming)?;
        let message_id = value::text(message_id);
        let body_hash = body_hash(item)?;
        let price = item.price().map(|(_, price)| price);
        let item_id = item.id.as_str();
        let scraped_at_ms = item.scraped_at_ms;
        let row = NewMessage { message_id, body_hash, item_id, scraped_at_ms, queued_at_ms, delivered_at_ms, price };
        Ok(Self { row, item })
    }

    /// Returns whether this or an earlier release gives the message this hash.
    fn has_hash(&self, hash: &str) -> bool {
        self.row.body_hash == hash
            || misread::versions(self.item).any(|item| body_hash(&item).is_ok_and(|it| it == hash))
    }
}

/// Refuses a message that can never be stored, and so would fail its whole batch.
pub fn check_message(Incoming { message_id, item, .. }: &Incoming) -> Result<(), DatabaseError> {
    value::check_key("message id", message_id)?;
    value::check_key("id of the item", &item.id)?;
    value::check_key("site of the item", &item.site)
}

/// Inserts the messages that are not there yet. Returns the outcome of each, and how it applies to its item, if it does.
pub(crate) async fn receive(
    write: &mut Write,
    messages: &[Message<'_>],
) -> Result<Vec<(Outcome, Option<MessageKind>)>, DatabaseError> {
    // Every batch inserts in the order of the keys, so that two batches cannot deadlock.
    let mut rows = BTreeMap::new();
    for Message { row, .. } in messages {
        rows.entry(row.message_id.as_str()).or_insert(row);
    }
    let json = value::rows(&rows.values().collect::<Vec<_>>())?;
    let new = write.session.run(INSERT, &[&json, &write.term, &write.now_ms]).await?.column()?;
    let mut new: HashSet<String> = new.into_iter().collect();
    let stored: Vec<FirstRow> =
        if new.len() < rows.len() { write.session.run(SELECT, &[&json]).await?.all()? } else { Vec::new() };
    let mut first: HashMap<_, _> =
        rows.iter().map(|(id, row)| (*id, (&row.body_hash, Some(row.scraped_at_ms)))).collect();
    first.extend(stored.iter().map(|row| (row.message_id.as_str(), (&row.body_hash, row.scraped_at_ms))));
    let judge = |message: &Message<'_>| {
        let row = &message.row;
        let is_new = new.remove(&row.message_id);
        match first.get(row.message_id.as_str()).filter(|(hash, _)| message.has_hash(hash)) {
            None => (Outcome::Conflict, None),
            Some(_) if is_new => (Outcome::Stored, Some(MessageKind::New)),
            // With the same time, it is the very message that was delivered before.
            Some((_, at_ms)) => {
                (Outcome::Duplicate, (*at_ms != Some(row.scraped_at_ms)).then_some(MessageKind::Repeated))
            }
        }
    };
    Ok(messages.iter().map(judge).collect())
}

/// Returns the SHA-256 of an item without the time when it was scraped, because an unchanged page repeats its message.
fn body_hash(item: &Item) -> Result<String, DatabaseError> {
    let Item { id, site, url, title, fields, scraped_at_ms: _ } = item;
    let canonical = serde_json::to_value((id, site, url, title, fields)).and_then(|mut value| {
        value.sort_all_objects();
        serde_json::to_vec(&value)
    });
    let canonical = canonical.map_err(|error| DatabaseError::Invalid(error.to_string()))?;
    Ok(hex::encode(Sha256::digest(canonical)))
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

    #[test]
    fn the_hash_is_the_one_in_existing_databases() {
        let hash = "1feae90af93437d8059e88f26839cfa3ab51b98858a391aa8065dd92829b582c";
        assert_eq!(body_hash(&item()).unwrap(), hash);
    }
}
