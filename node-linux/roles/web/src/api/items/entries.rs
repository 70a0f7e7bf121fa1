//! Reads the entries of `POST /v1/items`, one at a time.

use std::{collections::BTreeMap, fmt};

use axum::{
    extract::{FromRequest, Request},
    http::StatusCode,
};
use serde::{
    Deserialize, Deserializer,
    de::{SeqAccess, Visitor},
};
use serde_json::value::RawValue;
use symphony_adapters::http::Problem;
use symphony_model::{
    api::ItemBatch,
    change::reading::ItemReading,
    item::{json, weight::Weight},
    records::Incoming,
};
use symphony_service::format::{
    request::{JsonBody, without_value},
    unknown::{self, Parsed},
};
use symphony_store::MessageBatch;

use super::admission::{self, Share};
use crate::api::authority::discard_body;

/// Most fields of an item. Each takes far more memory than a value within a field. A message of the queue has fewer.
const FIELDS_MAX: usize = 50_000;

/// The body of a request, whose entries are not parsed yet.
pub(super) struct PostedBatch {
    entries: Vec<(Box<RawValue>, Weight)>,
    readings: BTreeMap<String, ItemReading>,
    shares: [Share; 2],
}

/// The entries that can be stored, and an error for each of the others.
pub(super) struct Entries {
    pub(super) good: MessageBatch,
    pub(super) errors: Vec<EntryError>,
    /// Keep these until the entries are stored.
    pub(super) shares: [Share; 2],
}

/// Why an entry cannot be stored.
pub(super) enum EntryError {
    /// It does not have the form of an entry.
    Unreadable(String),
    /// Its content is refused.
    Invalid(String),
}

/// An [`ItemBatch`](symphony_model::api::ItemBatch) as text.
#[derive(Deserialize)]
struct Outline {
    items: RawEntries,
    #[serde(default, deserialize_with = "present")]
    readings: Option<Box<RawValue>>,
}

/// Takes `null` for a value, so that it is refused as the schema says.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::deserialize(deserializer).map(Some)
}

/// The entries of a request as text. A body has room for millions of short entries, so those beyond the limit are only
/// counted.
#[derive(Default)]
struct RawEntries {
    first: Vec<Box<RawValue>>,
    count: usize,
}

impl<S: Send + Sync> FromRequest<S> for PostedBatch {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let body_share = match admission::for_body(request.headers()).await {
            Ok(share) => share,
            Err(problem) => {
                discard_body(request).await;
                return Err(problem);
            }
        };
        let JsonBody(Outline { items, readings }) = JsonBody::from_request(request, state).await?;
        check_count(items.count)?;
        let readings = readings.map(|readings| read_readings(&readings)).transpose()?.unwrap_or_default();

        let with_weight = |entry: Box<RawValue>| {
            let weight = Weight::from_json(entry.get().as_bytes());
            (entry, weight)
        };
        let entries: Vec<_> = items.first.into_iter().map(with_weight).collect();
        // An entry beyond the limit is never parsed, so its refusal need not wait.
        let weights = entries.iter().map(|(_, weight)| *weight).filter(|weight| !weight.exceeds(Weight::ITEM_MAX));
        let entries_share = admission::for_entries(weights.sum()).await?;
        Ok(Self { entries, readings, shares: [body_share, entries_share] })
    }
}

impl PostedBatch {
    /// Sets the entries apart that cannot be read or stored. It blocks for a large batch.
    pub(super) fn read(self) -> Entries {
        let mut good = MessageBatch::default();
        let mut errors = Vec::new();
        for (index, (entry, weight)) in self.entries.into_iter().enumerate() {
            let pushed = read_entry(index, &entry, weight).and_then(|incoming| {
                let pushed = good.push(incoming, &self.readings, weight);
                pushed.map_err(|error| EntryError::Invalid(at(index, &error.to_string())))
            });
            errors.extend(pushed.err());
        }
        Entries { good, errors, shares: self.shares }
    }
}

impl EntryError {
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

impl<'de> Deserialize<'de> for RawEntries {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(Self::default())
    }
}

impl<'de> Visitor<'de> for RawEntries {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut entries: A) -> Result<Self, A::Error> {
        while let Some(entry) = entries.next_element()? {
            self.count += 1;
            if self.count <= ItemBatch::ENTRIES_MAX {
                self.first.push(entry);
            }
        }
        Ok(self)
    }
}

fn check_count(count: usize) -> Result<(), Problem> {
    let max = ItemBatch::ENTRIES_MAX;
    if !(1..=max).contains(&count) {
        return Err(Problem::unprocessable(format!("{count} items in one request: 1 to {max} are taken")));
    }
    Ok(())
}

fn read_readings(readings: &RawValue) -> Result<BTreeMap<String, ItemReading>, Problem> {
    let json = readings.get().as_bytes();
    if Weight::from_json(json).exceeds(Weight::STEP_MAX) {
        let Weight { bytes, values } = Weight::STEP_MAX;
        return Err(Problem::unprocessable(format!(
            "readings: this has more than {bytes} bytes or {values} values; send one reading for each item at most"
        )));
    }
    parse("readings", json).map_err(|error| Problem::unprocessable(format!("readings: {error:.1000}")))
}

fn read_entry(index: usize, entry: &RawValue, weight: Weight) -> Result<Incoming, EntryError> {
    let invalid = |error: String| EntryError::Invalid(at(index, &error));
    weight.check_item().map_err(invalid)?;

    let json = entry.get().as_bytes();
    let incoming: Incoming = parse("items", json).map_err(|error| EntryError::Unreadable(at(index, &error)))?;
    let count = incoming.item.fields.len();
    if count > FIELDS_MAX {
        return Err(invalid(format!(
            "the item has {count} fields, more than {FIELDS_MAX}; divide it into several items"
        )));
    }
    json::check_integers(&incoming.item, json, Some("item")).map_err(invalid)?;
    Ok(incoming)
}

/// Parses a part of the request's `member`, and warns about unknown fields.
fn parse<'a, T: Deserialize<'a>>(member: &str, json: &'a [u8]) -> Result<T, String> {
    let Parsed { value, unknown } = json::parse(json).map_err(|error| without_value(&error))?;
    unknown.iter().for_each(|field| unknown::warn("request", &format!("{member}.{field}")));
    Ok(value)
}

/// Returns an error with the index of its entry. Leaves out serde's line and column, which count from the start of the
/// entry, and not of the body.
fn at(index: usize, error: &str) -> String {
    let error = error.rsplit_once(" at line ").map_or(error, |(error, _)| error);
    format!("items[{index}]: {error:.1000}")
}
