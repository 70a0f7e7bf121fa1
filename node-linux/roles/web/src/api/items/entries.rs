//! Divides the body of `POST /v1/items` into its entries, and reads them one at a time.

use std::{collections::BTreeMap, fmt};

use axum::{
    body::Bytes,
    extract::{FromRequest, Request},
};
use serde::{
    Deserialize, Deserializer,
    de::{SeqAccess, Visitor},
};
use serde_json::value::RawValue;
use symphony_adapters::http::Problem;
use symphony_model::{api::ItemBatch, change::reading::ItemReading, item::weight::Weight};
use symphony_service::format::request::JsonText;
use symphony_store::MessageBatch;

use super::{
    admission::{self, Share},
    entry::{self, Entry, EntryError},
};
use crate::api::authority::discard_body;

/// The body of a request, whose entries are not parsed yet.
pub(super) struct PostedBatch {
    /// The texts of the entries share the memory of the body.
    entries: Vec<(Bytes, Weight)>,
    is_batch: bool,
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

/// An [`ItemBatch`] as text. A body without `items` is a single entry.
#[derive(Deserialize)]
#[serde(expecting = "a record, or an object with `items`")]
struct Outline<'a> {
    #[serde(borrow)]
    items: Option<RawEntries<'a>>,
    #[serde(borrow, default, deserialize_with = "present")]
    readings: Option<&'a RawValue>,
}

/// Takes `null` for a value, so that it is refused as the schema says.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<&'de RawValue>, D::Error> {
    Deserialize::deserialize(deserializer).map(Some)
}

/// The entries of a request as text. A body has room for millions of short entries, so those beyond the limit are only
/// counted.
#[derive(Default)]
struct RawEntries<'a> {
    first: Vec<&'a [u8]>,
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
        let JsonText(body) = JsonText::from_request(request, state).await?;
        let outline = entry::parse::<Outline<'_>>(&body).map_err(Problem::unprocessable)?;
        let is_batch = outline.value.items.is_some();
        let Outline { items, readings } = if is_batch { outline.accept("request") } else { outline.value };
        let items = items.unwrap_or_else(|| RawEntries { first: vec![&body], count: 1 });
        check_count(items.count)?;
        let readings = readings.map(read_readings).transpose()?.unwrap_or_default();

        let with_weight = |entry| (body.slice_ref(entry), Weight::from_json(entry));
        let entries: Vec<_> = items.first.into_iter().map(with_weight).collect();
        // An entry beyond the limit is never parsed, so its refusal need not wait.
        let weights = entries.iter().map(|(_, weight)| *weight).filter(|weight| !weight.exceeds(Weight::ITEM_MAX));
        let entries_share = admission::for_entries(weights.sum()).await?;
        Ok(Self { entries, is_batch, readings, shares: [body_share, entries_share] })
    }
}

impl PostedBatch {
    /// Returns the bytes of all entries.
    pub(super) fn size(&self) -> usize {
        self.entries.iter().map(|(_, weight)| weight.bytes).sum()
    }

    /// Sets the entries apart that cannot be read or stored. It blocks for a large batch.
    pub(super) fn read(self) -> Entries {
        let mut good = MessageBatch::default();
        let mut errors = Vec::new();
        for (index, (entry, weight)) in self.entries.into_iter().enumerate() {
            let pushed = entry::read(&entry, weight).and_then(|Entry { incoming, has_time }| {
                let push = if has_time { MessageBatch::push } else { MessageBatch::push_without_time };
                let pushed = push(&mut good, incoming, &self.readings, weight);
                pushed.map_err(|error| EntryError::Invalid(error.to_string()))
            });
            errors.extend(pushed.err().map(|error| if self.is_batch { error.at(index) } else { error }));
        }
        Entries { good, errors, shares: self.shares }
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for RawEntries<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(Self::default())
    }
}

impl<'de: 'a, 'a> Visitor<'de> for RawEntries<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut entries: A) -> Result<Self, A::Error> {
        while let Some(entry) = entries.next_element::<&RawValue>()? {
            self.count += 1;
            if self.count <= ItemBatch::ENTRIES_MAX {
                self.first.push(entry.get().as_bytes());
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
    let readings = entry::parse(json).map_err(|error| Problem::unprocessable(format!("readings: {error}")))?;
    Ok(entry::accept(readings, "readings"))
}
