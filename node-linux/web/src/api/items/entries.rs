//! Reads the entries of `POST /v1/items` one by one, so that an error names its entry and its field.

use std::collections::BTreeMap;

use serde::{Deserialize, de::IgnoredAny};
use serde_json::value::RawValue;
use symphony_model::{
    api::ItemsRequest,
    change::reading::{ItemBatch, ItemReading},
    item::json,
    records::Incoming,
};
use symphony_protocols::http::Problem;
use symphony_service::format::{
    request::without_value,
    unknown::{self, Parsed},
};

/// An [`ItemBatch`] whose entries are still JSON.
#[derive(Deserialize)]
pub(super) struct UnreadBatch {
    items: Box<RawValue>,
    #[serde(default)]
    readings: BTreeMap<String, ItemReading>,
}

/// The entries that can be stored, and an error for each of the others.
pub(super) struct Entries {
    pub(super) good: ItemBatch,
    pub(super) errors: Vec<String>,
}

impl UnreadBatch {
    /// Reads all entries, or returns the first error.
    pub(super) fn read_all(self) -> Result<ItemBatch, Problem> {
        let entries = split(&self.items)?.into_iter().enumerate();
        let items = entries.map(|(index, entry)| read(entry).map_err(|error| at(index, &error)));
        Ok(ItemBatch {
            items: items.collect::<Result<_, _>>().map_err(Problem::unprocessable)?,
            readings: self.readings,
        })
    }

    /// Sets the entries apart that cannot be read or stored.
    pub(super) fn read_each(self) -> Result<Entries, Problem> {
        let mut items = Vec::new();
        let mut errors = Vec::new();
        for (index, entry) in split(&self.items)?.into_iter().enumerate() {
            match read(entry).and_then(storable) {
                Ok(incoming) => items.push(incoming),
                Err(error) => errors.push(at(index, &error)),
            }
        }
        Ok(Entries { good: ItemBatch { items, readings: self.readings }, errors })
    }
}

/// Counts the entries before it keeps any, because a request has room for millions of short ones.
fn split(items: &RawValue) -> Result<Vec<&RawValue>, Problem> {
    let no_array = |_| Problem::unprocessable("items: expected an array");
    let count = serde_json::from_str::<Vec<IgnoredAny>>(items.get()).map_err(no_array)?.len();
    let max = ItemsRequest::ENTRIES_MAX;
    if !(1..=max).contains(&count) {
        return Err(Problem::unprocessable(format!("{count} items in one request: 1 to {max} are taken")));
    }
    serde_json::from_str(items.get()).map_err(no_array)
}

fn read(entry: &RawValue) -> Result<Incoming, String> {
    let json = entry.get().as_bytes();
    let Parsed::<Incoming> { value, unknown } = json::parse(json).map_err(|error| without_value(&error))?;
    unknown.iter().for_each(|field| unknown::warn("request", &format!("items.{field}")));
    json::check_integers(&value.item, json, Some("item"))?;
    Ok(value)
}

fn storable(incoming: Incoming) -> Result<Incoming, String> {
    symphony_store::check_message(&incoming).map(|()| incoming).map_err(|error| error.to_string())
}

/// Leaves out line and column, which count from the start of the entry.
fn at(index: usize, error: &str) -> String {
    let error = error.rsplit_once(" at line ").map_or(error, |(error, _)| error);
    format!("items[{index}]: {error:.1000}")
}
