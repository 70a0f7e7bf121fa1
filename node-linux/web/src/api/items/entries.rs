//! Reads the entries of `POST /v1/items`. Only a batch with a doubtful entry is read again, one entry at a time.

use std::collections::BTreeMap;

use axum::{
    body::Bytes,
    extract::{FromRequest, Request},
    http::StatusCode,
};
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
    request::{JsonBody, without_value},
    unknown::{self, Parsed},
};
use symphony_store::check_message;

/// The body of a request, and the result of reading it as a whole.
pub(super) struct PostedBatch {
    body: Bytes,
    whole: Result<ItemBatch, Problem>,
}

/// The entries that can be stored, and an error for each of the others.
pub(super) struct Entries {
    pub(super) good: ItemBatch,
    pub(super) errors: Vec<String>,
}

/// An [`ItemBatch`] whose entries are not read.
#[derive(Deserialize)]
struct Outline<T> {
    items: Vec<T>,
    #[serde(default)]
    readings: BTreeMap<String, ItemReading>,
}

impl<S: Send + Sync> FromRequest<S> for PostedBatch {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let (head, body) = request.into_parts();
        let body = Bytes::from_request(Request::from_parts(head.clone(), body), state).await;
        let body = body.map_err(|rejection| Problem::new(rejection.status()).with_detail(rejection.body_text()))?;
        match JsonBody::from_request(Request::from_parts(head, body.clone().into()), state).await {
            Err(problem) if problem.status == StatusCode::UNSUPPORTED_MEDIA_TYPE.as_u16() => Err(problem),
            whole => Ok(Self { body, whole: whole.map(|JsonBody(batch)| batch) }),
        }
    }
}

impl PostedBatch {
    /// Returns all entries, or the first error.
    pub(super) fn read_all(self) -> Result<ItemBatch, Problem> {
        let Entries { good, errors } = Self { whole: Ok(self.whole?), ..self }.read_each()?;
        errors.first().map_or(Ok(good), |error| Err(Problem::content(StatusCode::UNPROCESSABLE_ENTITY, error)))
    }

    /// Sets the entries apart that cannot be read or stored.
    pub(super) fn read_each(self) -> Result<Entries, Problem> {
        let is_plain = |entry: &Incoming| !json::may_have_lost_digits(&entry.item) && check_message(entry).is_ok();
        let count = match self.whole {
            Ok(good) if good.items.iter().all(is_plain) => {
                return check_count(good.items.len()).map(|()| Entries { good, errors: Vec::new() });
            }
            Ok(batch) => batch.items.len(),
            // A request has room for millions of short entries, so they are counted before any is kept.
            Err(problem) => serde_json::from_slice::<Outline<IgnoredAny>>(&self.body).map_err(|_| problem)?.items.len(),
        };
        check_count(count)?;

        let outline: Outline<&RawValue> = json::parse(&self.body).map_err(Problem::bad_request)?;
        let mut items = Vec::new();
        let mut errors = Vec::new();
        for (index, entry) in outline.items.into_iter().enumerate() {
            match read(entry) {
                Ok(incoming) => items.push(incoming),
                Err(error) => errors.push(at(index, &error)),
            }
        }
        Ok(Entries { good: ItemBatch { items, readings: outline.readings }, errors })
    }
}

fn check_count(count: usize) -> Result<(), Problem> {
    let max = ItemsRequest::ENTRIES_MAX;
    if !(1..=max).contains(&count) {
        return Err(Problem::unprocessable(format!("{count} items in one request: 1 to {max} are taken")));
    }
    Ok(())
}

fn read(entry: &RawValue) -> Result<Incoming, String> {
    let json = entry.get().as_bytes();
    let Parsed::<Incoming> { value, unknown } = json::parse(json).map_err(|error| without_value(&error))?;
    unknown.iter().for_each(|field| unknown::warn("request", &format!("items.{field}")));
    json::check_integers(&value.item, json, Some("item"))?;
    check_message(&value).map_err(|error| error.to_string())?;
    Ok(value)
}

/// Leaves out line and column, which count from the start of the entry.
fn at(index: usize, error: &str) -> String {
    let error = error.rsplit_once(" at line ").map_or(error, |(error, _)| error);
    format!("items[{index}]: {error:.1000}")
}
