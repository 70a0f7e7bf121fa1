//! Storing items. A message that is delivered several times changes its item once.

mod order;

use std::collections::{BTreeMap, HashMap, HashSet};

use serde::Serialize;
use serde_json::Value;
use sha2::{Digest, Sha256};
use sqlx::AssertSqlSafe;

use super::{Database, DatabaseError, Incoming, Outcome, Token, search, value, write::Write};
use crate::item::{Item, Money};

pub(super) async fn store(
    database: &Database,
    token: &Token,
    batch: &[Incoming],
) -> Result<Vec<Outcome>, DatabaseError> {
    let entries = batch.iter().map(InboxEntry::new).collect::<Result<Vec<_>, _>>()?;
    let mut write = database.write(token).await?;
    let inbox = Inbox::insert(database, &mut write, &entries).await?;
    let mut first_in_batch = HashSet::new();
    let outcomes: Vec<_> = entries
        .iter()
        .map(|entry| {
            let first = first_in_batch.insert(entry.message_id.as_str());
            inbox.outcome(entry, first)
        })
        .collect();
    let with = |selected| entries.iter().zip(&outcomes).filter(move |(_, outcome)| **outcome == selected);
    let new: Vec<_> = with(Outcome::Stored).map(|(entry, _)| &entry.incoming.item).collect();
    let repeated = with(Outcome::Duplicate).filter(|(entry, _)| !inbox.is_redelivery(entry));
    let repeated: Vec<_> = repeated.map(|(entry, _)| &entry.incoming.item).collect();
    order::warn_of_future(new.iter().copied(), write.now_ms);
    upsert(database, &mut write, MessageKind::New, &new).await?;
    upsert(database, &mut write, MessageKind::Repeated, &repeated).await?;
    write.commit().await?;
    Ok(outcomes)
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

#[derive(Serialize)]
struct InboxRow<'a> {
    message_id: &'a str,
    body_hash: &'a str,
    item_id: &'a str,
    scraped_at_ms: i64,
    queued_at_ms: Option<i64>,
    delivered_at_ms: Option<i64>,
    price: Option<Money>,
}

impl<'a> From<&'a InboxEntry<'_>> for InboxRow<'a> {
    fn from(entry: &'a InboxEntry<'_>) -> Self {
        let Incoming { item, queued_at_ms, delivered_at_ms, .. } = entry.incoming;
        Self {
            message_id: &entry.message_id,
            body_hash: &entry.body_hash,
            item_id: &item.id,
            scraped_at_ms: item.scraped_at_ms,
            queued_at_ms: *queued_at_ms,
            delivered_at_ms: *delivered_at_ms,
            price: item.price().map(|(_, price)| price),
        }
    }
}

impl Inbox {
    /// Inserts the messages of a batch that are not there yet.
    async fn insert(database: &Database, write: &mut Write, entries: &[InboxEntry<'_>]) -> Result<Self, DatabaseError> {
        let mut first = BTreeMap::new();
        for entry in entries {
            first.entry(entry.message_id.as_str()).or_insert(entry);
        }
        // Every batch inserts in the order of the keys, so that two batches cannot deadlock.
        let rows: Vec<_> = first.values().map(|entry| InboxRow::from(*entry)).collect();
        let json = value::rows(&rows)?;
        let insert = format!(
            "INSERT INTO inbox (message_id, body_hash, term, stored_at_ms, item_id, scraped_at_ms, queued_at_ms, \
             delivered_at_ms, price) \
             SELECT value ->> 'message_id', value ->> 'body_hash', $2, $3, value ->> 'item_id', \
             CAST(value ->> 'scraped_at_ms' AS BIGINT), CAST(value ->> 'queued_at_ms' AS BIGINT), \
             CAST(value ->> 'delivered_at_ms' AS BIGINT), value ->> 'price' FROM {} WHERE true \
             ON CONFLICT (message_id) DO NOTHING RETURNING message_id",
            database.dialect.rows
        );
        let query = sqlx::query(AssertSqlSafe(insert)).bind(json.as_str()).bind(write.term).bind(write.now_ms);
        let new: Vec<(String,)> = write.session.fetch_all(query).await?;
        let mut inbox = Self {
            new: new.into_iter().map(|row| row.0).collect(),
            first: rows
                .iter()
                .map(|row| (row.message_id.to_owned(), (row.body_hash.to_owned(), Some(row.scraped_at_ms))))
                .collect(),
        };
        if inbox.new.len() < rows.len() {
            let select = format!(
                "SELECT message_id, body_hash, scraped_at_ms FROM inbox \
                 WHERE message_id IN (SELECT value ->> 'message_id' FROM {})",
                database.dialect.rows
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

#[derive(Serialize)]
struct ItemRow<'a> {
    id: &'a str,
    site: &'a str,
    url: &'a str,
    title: &'a str,
    fields: &'a BTreeMap<String, Value>,
    search_text: String,
    scraped_at_ms: i64,
    revisions: u64,
}

/// Whether a message was received before, which decides what it may change.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MessageKind {
    /// It replaces an older state of its item.
    New,
    /// It has an old id, but another time. The id of a message is derived from its item's content and the message
    /// before, so a scraper that has lost its state uses old ids again. If the item has returned to an earlier state,
    /// the message replaces the stored one. Otherwise it confirms the stored one.
    Repeated,
}

/// Condition: the message has another content than the stored item.
const DIFFERS: &str = "(items.site <> excluded.site OR items.url <> excluded.url OR items.title <> excluded.title \
                       OR items.fields <> excluded.fields)";

impl MessageKind {
    /// Returns the condition under which a message replaces the stored state of its item.
    fn replaces(self) -> String {
        let is_later = order::is_later_than_stored();
        let replaces = match self {
            // Retention deletes old ids, so a message that looks new may have been stored before. It then has the same
            // time and content as its item.
            Self::New => format!("{is_later} OR (items.scraped_at_ms = excluded.scraped_at_ms AND {DIFFERS})"),
            Self::Repeated => format!("{is_later} AND {DIFFERS}"),
        };
        format!("(items.confirmed_at_ms IS NULL OR items.confirmed_at_ms <= excluded.scraped_at_ms) AND ({replaces})")
    }
}

/// Stores the latest state of each item. Messages may arrive out of order, so an older state never replaces a newer
/// one.
async fn upsert(
    database: &Database,
    write: &mut Write,
    kind: MessageKind,
    items: &[&Item],
) -> Result<(), DatabaseError> {
    // One statement cannot change a row twice, so only the latest state of each item is sent.
    let mut latest: BTreeMap<&str, (&Item, u64)> = BTreeMap::new();
    for &item in items {
        let (kept, revisions) = latest.entry(&item.id).or_insert((item, 0));
        // Each new message is a revision.
        *revisions += u64::from(kind == MessageKind::New);
        if order::is_later(item, kept, write.now_ms) {
            *kept = item;
        }
    }
    if latest.is_empty() {
        return Ok(());
    }
    let rows: Vec<_> = latest
        .into_values()
        .map(|(item, revisions)| ItemRow {
            id: &item.id,
            site: &item.site,
            url: &item.url,
            title: &item.title,
            fields: &item.fields,
            search_text: search::text_of(item),
            scraped_at_ms: item.scraped_at_ms,
            revisions,
        })
        .collect();
    let upsert = format!(
        "INSERT INTO items (id, site, url, title, fields, search_text, scraped_at_ms, first_stored_at_ms, \
         stored_at_ms, term, revision) \
         SELECT value ->> 'id', value ->> 'site', value ->> 'url', value ->> 'title', value -> 'fields', \
         value ->> 'search_text', CAST(value ->> 'scraped_at_ms' AS BIGINT), $2, $2, $3, \
         CAST(value ->> 'revisions' AS BIGINT) FROM {} WHERE true \
         ON CONFLICT (id) DO UPDATE SET site = excluded.site, url = excluded.url, title = excluded.title, \
         fields = excluded.fields, search_text = excluded.search_text, scraped_at_ms = excluded.scraped_at_ms, \
         stored_at_ms = excluded.stored_at_ms, term = excluded.term, revision = items.revision + excluded.revision \
         WHERE {}",
        database.dialect.rows,
        kind.replaces()
    );
    let rows = value::rows(&rows)?;
    let query = sqlx::query(AssertSqlSafe(upsert)).bind(rows.as_str()).bind(write.now_ms).bind(write.term);
    write.session.execute(query).await?;
    if kind == MessageKind::Repeated {
        confirm(database, write, &rows).await?;
    }
    Ok(())
}

/// Notes when the stored states were last seen, so that a delayed message from before does not replace them. A time in
/// the future counts as now.
async fn confirm(database: &Database, write: &mut Write, rows: &str) -> Result<(), DatabaseError> {
    let confirm = format!(
        "UPDATE items SET confirmed_at_ms = CASE WHEN seen.at_ms < $2 THEN seen.at_ms ELSE $2 END \
         FROM (SELECT value ->> 'id' AS id, CAST(value ->> 'scraped_at_ms' AS BIGINT) AS at_ms FROM {}) AS seen \
         WHERE items.id = seen.id AND items.scraped_at_ms < seen.at_ms \
         AND (items.confirmed_at_ms IS NULL OR items.confirmed_at_ms < seen.at_ms)",
        database.dialect.rows
    );
    write.session.execute(sqlx::query(AssertSqlSafe(confirm)).bind(rows).bind(write.now_ms)).await?;
    Ok(())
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
