//! Reads one entry of `POST /v1/items`: a record, alone or in an envelope.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use schemars::JsonSchema;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::value::RawValue;
use symphony_adapters::{broker::Message, http::Problem, secret::random_secret};
use symphony_model::{
    api::ItemBatch,
    change::reading::ItemReading,
    item::{
        json,
        sent::{SentItem, without_position},
        weight::Weight,
    },
    records::Incoming,
};
use symphony_service::format::{
    request::without_value,
    unknown::{self, Parsed},
};

/// Most fields of an item. Each takes far more memory than a value within a field. A message of the queue has fewer.
const FIELDS_MAX: usize = 50_000;

/// Random bytes in the id of a message that has neither an id nor a time.
const RANDOM_ID_SIZE: usize = 16;

/// A message that can be stored.
pub(super) struct Entry {
    pub(super) incoming: Incoming,
    pub(super) has_time: bool,
}

/// Why an entry cannot be stored.
pub(super) enum EntryError {
    /// It does not have the form of an entry.
    Unreadable(String),
    /// Its content is refused.
    Invalid(String),
}

/// One record, or a batch.
#[derive(JsonSchema)]
#[serde(untagged)]
#[schemars(rename = "ItemsBody")]
#[expect(dead_code, reason = "it describes the body, which is read in parts")]
pub(super) enum ItemsRequest {
    Record(SentItem),
    Batch(RecordBatch),
}

/// Several records.
#[derive(JsonSchema)]
#[schemars(rename = "ItemsRequest")]
#[expect(dead_code, reason = "as for `ItemsRequest`")]
pub(super) struct RecordBatch {
    /// 1 to 500 records.
    #[schemars(length(min = 1, max = ItemBatch::ENTRIES_MAX))]
    items: Vec<BatchEntry>,
    /// The member `reading` of the messages that have one, by their ids.
    #[serde(default)]
    readings: BTreeMap<String, ItemReading>,
}

/// A record, alone or in an envelope.
#[derive(JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "as for `ItemsRequest`")]
enum BatchEntry {
    Record(SentItem),
    Envelope(RecordEnvelope),
}

/// A record with the id of its message.
#[derive(Deserialize, JsonSchema)]
#[schemars(rename = "Incoming")]
struct RecordEnvelope {
    /// Id of the message, which is the idempotency key.
    #[schemars(length(min = 1, max = 512))]
    message_id: Option<String>,
    /// The record.
    item: SentItem,
    /// When the message was published, if known.
    queued_at_ms: Option<i64>,
    /// When the message was delivered to the manager, if known.
    delivered_at_ms: Option<i64>,
}

/// What tells the two forms of an entry apart.
#[derive(Deserialize)]
struct Shape<'a> {
    #[serde(borrow)]
    item: Option<&'a RawValue>,
}

/// The id of the message, in either form.
#[derive(Deserialize)]
struct MessageId {
    message_id: Option<String>,
}

impl EntryError {
    /// Adds the place of the entry in its batch.
    pub(super) fn at(self, index: usize) -> Self {
        match self {
            Self::Unreadable(text) => Self::Unreadable(format!("items[{index}]: {text}")),
            Self::Invalid(text) => Self::Invalid(format!("items[{index}]: {text}")),
        }
    }

    pub(super) fn into_text(self) -> String {
        let (Self::Unreadable(text) | Self::Invalid(text)) = self;
        text
    }

    /// Returns the refusal of the whole request. A manager makes a dead letter only for a refusal of the content.
    pub(super) fn into_problem(self) -> Problem {
        match self {
            Self::Unreadable(text) => Problem::unprocessable(text),
            Self::Invalid(text) => Problem::content(StatusCode::UNPROCESSABLE_ENTITY, text),
        }
    }
}

pub(super) fn read(json: &[u8], weight: Weight) -> Result<Entry, EntryError> {
    weight.check_item().map_err(EntryError::Invalid)?;

    let unreadable = |first| EntryError::Unreadable(mistakes(json).unwrap_or(first));
    let (envelope, member) = match serde_json::from_slice(json) {
        Ok(envelope) => (envelope, Some("item")),
        Err(_) if enclosed_item(json).is_none() => (parse_record(json).map_err(unreadable)?, None),
        Err(_) => (parse(json).map_err(unreadable)?, Some("item")),
    };
    let item = &envelope.value.item;
    if !item.has_valid_keys() {
        return Err(EntryError::Invalid(mistakes(json).unwrap_or_default()));
    }
    if item.fields.len() > FIELDS_MAX {
        let count = item.fields.len();
        let reason = format!("the item has {count} fields, more than {FIELDS_MAX}; divide it into several items");
        return Err(EntryError::Invalid(reason));
    }
    json::check_integers(&item.fields, json, member).map_err(EntryError::Invalid)?;
    item.check_time(&envelope.unknown).map_err(EntryError::Unreadable)?;

    let RecordEnvelope { message_id, item, queued_at_ms, delivered_at_ms } = accept(envelope, "items");
    let has_time = item.scraped_at_ms.is_some();
    let message_id = match message_id {
        Some(id) => id,
        None if has_time => Message::id_of_body(json),
        // The same values again are a new reading, and no repetition.
        None => random_secret(RANDOM_ID_SIZE).map_err(|error| EntryError::Unreadable(error.to_string()))?.to_string(),
    };
    Ok(Entry { incoming: Incoming { message_id, item: item.into_item(), queued_at_ms, delivered_at_ms }, has_time })
}

/// Parses a part of the request.
pub(super) fn parse<'a, T: Deserialize<'a>>(json: &'a [u8]) -> Result<Parsed<T>, String> {
    json::parse(json).map_err(|error| shown(&error))
}

/// Returns a part of the request's `member`, after a warning about each unknown field.
pub(super) fn accept<T>(Parsed { value, unknown }: Parsed<T>, member: &str) -> T {
    unknown.iter().for_each(|field| unknown::warn("request", &format!("{member}.{field}")));
    value
}

/// Parses a record without an envelope. It may have the id of its message as a further member.
fn parse_record(json: &[u8]) -> Result<Parsed<RecordEnvelope>, String> {
    let Parsed { value: item, mut unknown } = parse(json)?;
    let message_id = if unknown.remove("message_id") { parse::<MessageId>(json)?.value.message_id } else { None };
    Ok(Parsed { value: RecordEnvelope { message_id, item, queued_at_ms: None, delivered_at_ms: None }, unknown })
}

fn enclosed_item(json: &[u8]) -> Option<&RawValue> {
    serde_json::from_slice::<Shape<'_>>(json).ok()?.item
}

/// Names all wrong members of the record and its id, if there are any.
fn mistakes(json: &[u8]) -> Option<String> {
    let mut all = match enclosed_item(json) {
        Some(item) => SentItem::mistakes(item.get().as_bytes()).iter().map(|it| in_envelope(&shown(it))).collect(),
        None => SentItem::mistakes(json).iter().map(|mistake| shown(mistake)).collect::<Vec<_>>(),
    };
    let is_object = serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(json).is_ok();
    all.extend(parse::<MessageId>(json).err().filter(|_| is_object));
    (!all.is_empty()).then(|| all.join("; "))
}

fn in_envelope(mistake: &str) -> String {
    let has_path = mistake.split_once(": ").is_some_and(|(path, _)| !path.contains(' ') || path.starts_with("fields."));
    if has_path { format!("item.{mistake}") } else { format!("item: {mistake}") }
}

/// Leaves out the sender's value, and serde's line and column, which count from the start of the entry.
fn shown(error: &str) -> String {
    format!("{:.1000}", without_position(&without_value(error)))
}
