//! `POST /v1/items`: stores items.
//!
//! A manager names the term, and gets its batch stored whole or not at all. Any other client may leave the term out. Its
//! good entries are then stored, and the error names the others.

mod entries;

use std::{
    collections::{HashMap, HashSet},
    sync::atomic::Ordering,
};

use axum::{
    Json,
    extract::{DefaultBodyLimit, Request, State},
    handler::Handler as _,
    response::{IntoResponse as _, Response},
};
use symphony_model::{
    api::{ItemResult, ItemsResponse, TERM_HEADER},
    change::reading::{self, ItemBatch},
    records::{Incoming, Outcome, Token},
};
use symphony_protocols::http::Problem;
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use symphony_store::{DatabaseError, Store};

use self::entries::{Entries, PostedBatch};
use super::{
    authority::{self, Authorized},
    failure,
};
use crate::{WebState, definitions::Defined};

/// Largest body of `POST /v1/items`, in bytes: a full batch of items of 32 KiB each.
pub(crate) const BODY_SIZE_MAX: usize = 16 * 1024 * 1024;

pub(crate) fn routes() -> Routes<WebState> {
    let operation = Operation::change::<ItemsResponse>(HttpMethod::Post, "/v1/items", "Store a batch of items")
        .takes::<ItemBatch>()
        .optional_header(TERM_HEADER, "Term of the leader. With it, one bad entry keeps all others from being stored.")
        .fails(421, "This node does not lead, or not in that term. The response names the leader that it knows.");
    Routes::new().route(operation, post.layer(DefaultBodyLimit::max(BODY_SIZE_MAX)))
}

async fn post(State(web): State<WebState>, request: Request) -> Result<Response, Response> {
    let leadership = web.leadership.current();
    let has_term = request.headers().contains_key(TERM_HEADER);
    let fence =
        if has_term { authority::authorize(&leadership, request.headers()) } else { authority::leading(&leadership) };
    let Authorized(fence, batch) = Authorized::read(fence, request, &web).await?;

    let results = if has_term { store_all(&web, &fence, batch).await } else { store_good(&web, &fence, batch).await };
    Ok(results.map(|results| Json(ItemsResponse { term: fence.term, results })).into_response())
}

async fn store_all(web: &WebState, fence: &Token, batch: PostedBatch) -> Result<Vec<ItemResult>, Problem> {
    store(web, fence, batch.read_all()?).await
}

async fn store_good(web: &WebState, fence: &Token, batch: PostedBatch) -> Result<Vec<ItemResult>, Problem> {
    let Entries { good, mut errors } = batch.read_each()?;
    let results = store(web, fence, good).await?;

    let conflicts = results.iter().filter(|result| result.outcome == Outcome::Conflict);
    errors.extend(
        conflicts.map(|it| format!("message_id: {:?} was used for other content; choose a new one", it.message_id)),
    );
    let Some(first) = errors.first() else { return Ok(results) };
    let detail = format!("{first}. Only the entries in `errors` are not stored");
    Err(Problem::unprocessable(detail).with("errors", errors).with("results", results))
}

/// Stores a batch in one transaction.
async fn store(web: &WebState, fence: &Token, request: ItemBatch) -> Result<Vec<ItemResult>, Problem> {
    if request.items.is_empty() {
        return Ok(Vec::new());
    }

    web.has_scraped_items.store(true, Ordering::Relaxed);
    let defined = web.definitions.current().await.map_err(|error| failure::write_failed(web, fence, &error))?;
    let ids = stored_ids(&web.database, &defined, &request).await;
    let ids = ids.map_err(|error| failure::write_failed(web, fence, &error))?;
    let outcomes = web.database.store_read_items(fence, &request.items, &request.readings, &ids, &defined.rules).await;
    let outcomes = outcomes.map_err(|error| failure::write_failed(web, fence, &error))?;
    let results: Vec<_> = request
        .items
        .into_iter()
        .zip(outcomes)
        .map(|(incoming, outcome)| ItemResult { message_id: incoming.message_id, outcome })
        .collect();
    for result in &results {
        metrics::counter!("symphony_items_received_total", "outcome" => label(result.outcome)).increment(1);
    }
    Ok(results)
}

/// Returns the metric label of an outcome.
pub(crate) fn label(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Stored => "stored",
        Outcome::Duplicate => "duplicate",
        Outcome::Conflict => "conflict",
    }
}

/// Returns the ids under which moved products are stored, by the ids in a batch. A scraper that has not reached a leader
/// takes such a product for a new one.
async fn stored_ids(
    database: &Store,
    defined: &Defined,
    batch: &ItemBatch,
) -> Result<HashMap<String, String>, DatabaseError> {
    let is_uncompared = |incoming: &&Incoming| batch.readings.get(&incoming.message_id).is_some_and(|it| it.uncompared);
    let items: Vec<_> = batch.items.iter().filter(is_uncompared).map(|incoming| &incoming.item).collect();
    let names: HashSet<_> = items.iter().map(|item| defined.present_name(&item.site)).collect();

    let mut ids = HashMap::new();
    for name in names {
        let Some(site) = defined.sites().find(|site| site.name == name) else { continue };
        let mut site_ids = reading::stored_ids(&database.site_notes(&site.id).await?.unwrap_or_default());
        ids.extend(items.iter().filter_map(|item| site_ids.remove_entry(&item.id)));
    }
    if !ids.is_empty() {
        let sent: Vec<_> = ids.keys().cloned().collect();
        for item in database.items_with_ids(&sent).await? {
            ids.remove(&item.id);
        }
    }
    Ok(ids)
}
