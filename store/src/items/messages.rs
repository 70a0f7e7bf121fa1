//! Storing items. A message that is delivered several times changes its item once.

mod offers;
mod order;
mod row;
mod state;
mod update;

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::Serialize;
use sha2::{Digest, Sha256};
use sqlx::AssertSqlSafe;
use symphony_model::alert::Rules;

use self::state::MessageKind;
pub(super) use self::{offers::OFFERS_MAX, update::Update};
use super::{Database, DatabaseError, Incoming, Outcome, Token, value, write::Write};
use crate::item::Item;

/// Most items that one transaction summarizes.
const SUMMARY_ROWS: u32 = 500;

/// Condition: an earlier release has written the item.
const LACKS_SUMMARY: &str = "summarized_at_ms IS NULL OR summarized_at_ms <> stored_at_ms";

#[doc(hidden)]
impl Database {
    /// As [`Database::store_items`]. The same transaction adds the alerts of `rules` to the outbox.
    pub async fn store_items_with_alerts(
        &self,
        token: &Token,
        batch: &[Incoming],
        rules: &Rules,
    ) -> Result<Vec<Outcome>, DatabaseError> {
        let entries = batch.iter().map(InboxEntry::new).collect::<Result<Vec<_>, _>>()?;
        let mut write = self.write(token).await?;
        let inbox = Inbox::insert(self, &mut write, &entries).await?;
        let (mut first_in_batch, mut outcomes) = (HashSet::new(), Vec::new());
        let mut messages: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for entry in &entries {
            let outcome = inbox.outcome(entry, first_in_batch.insert(entry.message_id.as_str()));
            outcomes.push(outcome);
            let kind = match outcome {
                Outcome::Stored => MessageKind::New,
                Outcome::Duplicate if !inbox.is_redelivery(entry) => MessageKind::Repeated,
                Outcome::Duplicate | Outcome::Conflict => continue,
            };
            let item = value::storable(&entry.incoming.item)?;
            messages.entry(item.id.clone()).or_default().push((item, kind));
        }
        let new = messages.values().flatten().filter(|(_, kind)| *kind == MessageKind::New);
        order::warn_of_future(new.map(|(item, _)| &**item), write.now_ms);
        if !messages.is_empty() {
            let mut update = Update::begin(&mut write, messages.keys(), rules).await?;
            update.compare_offers(messages.values().flatten().map(|(item, _)| &**item)).await?;
            for mut of_item in messages.into_values() {
                order::sort(&mut of_item, |(item, _)| item.scraped_at_ms, update.now_ms());
                of_item.into_iter().for_each(|(item, kind)| update.apply(item.into_owned(), kind));
            }
            update.save().await?;
        }
        write.commit().await?;
        Ok(outcomes)
    }

    /// Fills in the columns for sorting and searching of some items that an earlier release has written. Returns how
    /// many. Call it until it returns 0.
    pub async fn summarize_items(&self, token: &Token) -> Result<usize, DatabaseError> {
        let select = format!(
            "SELECT id, (SELECT MAX(id) FROM changes WHERE item_id = items.id) FROM items WHERE {LACKS_SUMMARY} \
             ORDER BY id LIMIT {SUMMARY_ROWS}"
        );
        let rows: Vec<(String, Option<i64>)> =
            self.session().await?.fetch_all(sqlx::query(AssertSqlSafe(select))).await?;
        if rows.is_empty() {
            return Ok(0);
        }
        let mut write = self.write(token).await?;
        let latest: Vec<_> = rows.iter().filter_map(|row| row.1).collect();
        let latest = super::changes::with_ids(&mut write, &latest).await?;
        let rules = Rules::default();
        let mut update = Update::begin(&mut write, rows.iter().map(|row| &row.0), &rules).await?;
        update.summarize(&latest);
        update.save().await?;
        write.commit().await?;
        Ok(rows.len())
    }
}

/// A message with the hash of its item.
struct InboxEntry<'a> {
    message_id: String,
    body_hash: String,
    incoming: &'a Incoming,
}

impl<'a> InboxEntry<'a> {
    fn new(incoming: &'a Incoming) -> Result<Self, DatabaseError> {
        let Incoming { message_id, item, .. } = incoming;
        value::check_key("message id", message_id)?;
        value::check_key("id of the item", &item.id)?;
        value::check_key("site of the item", &item.site)?;
        Ok(Self { message_id: value::text(message_id), body_hash: body_hash(item)?, incoming })
    }

    /// Returns the values that [`Inbox::insert`] reads, in its order.
    fn row(&self) -> impl Serialize {
        let Incoming { item, queued_at_ms, delivered_at_ms, .. } = self.incoming;
        let price = item.price().map(|(_, price)| price);
        (&self.message_id, &self.body_hash, &item.id, item.scraped_at_ms, queued_at_ms, delivered_at_ms, price)
    }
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

/// The table of received messages, as far as a batch is concerned.
struct Inbox {
    /// Ids of messages that were received for the first time.
    new: HashSet<String>,
    /// The hash and the time of scraping that each message had when it was first received.
    first: HashMap<String, (String, Option<i64>)>,
}

impl Inbox {
    /// Inserts the messages of a batch that are not there yet.
    async fn insert(database: &Database, write: &mut Write, entries: &[InboxEntry<'_>]) -> Result<Self, DatabaseError> {
        let mut first = BTreeMap::new();
        for entry in entries {
            first.entry(entry.message_id.as_str()).or_insert(entry);
        }
        // Every batch inserts in the order of the keys, so that two batches cannot deadlock.
        let rows: Vec<_> = first.values().map(|entry| entry.row()).collect();
        let json = value::rows(&rows)?;
        let insert = format!(
            "INSERT INTO inbox (message_id, body_hash, term, stored_at_ms, item_id, scraped_at_ms, queued_at_ms, \
             delivered_at_ms, price) \
             SELECT value ->> 0, value ->> 1, $2, $3, value ->> 2, CAST(value ->> 3 AS BIGINT), \
             CAST(value ->> 4 AS BIGINT), CAST(value ->> 5 AS BIGINT), value ->> 6 FROM {} WHERE true \
             ON CONFLICT (message_id) DO NOTHING RETURNING message_id",
            database.dialect.rows
        );
        let query = sqlx::query(AssertSqlSafe(insert)).bind(json.as_str()).bind(write.term).bind(write.now_ms);
        let new: Vec<(String,)> = write.session.fetch_all(query).await?;
        let mut inbox = Self {
            new: new.into_iter().map(|row| row.0).collect(),
            first: (first.values())
                .map(|it| (it.message_id.clone(), (it.body_hash.clone(), Some(it.incoming.item.scraped_at_ms))))
                .collect(),
        };
        if inbox.new.len() < rows.len() {
            let select = format!(
                "SELECT message_id, body_hash, scraped_at_ms FROM inbox WHERE message_id {}",
                database.dialect.is_key
            );
            let query = sqlx::query(AssertSqlSafe(select)).bind(json);
            let stored: Vec<(String, String, Option<i64>)> = write.session.fetch_all(query).await?;
            inbox.first.extend(stored.into_iter().map(|(id, hash, scraped_at_ms)| (id, (hash, scraped_at_ms))));
        }
        Ok(inbox)
    }

    fn outcome(&self, entry: &InboxEntry<'_>, first_in_batch: bool) -> Outcome {
        if self.first.get(&entry.message_id).map(|(hash, _)| hash) != Some(&entry.body_hash) {
            Outcome::Conflict
        } else if first_in_batch && self.new.contains(&entry.message_id) {
            Outcome::Stored
        } else {
            Outcome::Duplicate
        }
    }

    /// Returns whether a message has the same time as when it was first received.
    fn is_redelivery(&self, entry: &InboxEntry<'_>) -> bool {
        self.first.get(&entry.message_id).is_some_and(|(_, at_ms)| *at_ms == Some(entry.incoming.item.scraped_at_ms))
    }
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
