//! `POST /v1/items`: stores items.

use std::{
    collections::{HashMap, HashSet},
    sync::atomic::Ordering,
};

use axum::{
    Json,
    extract::{DefaultBodyLimit, State},
    handler::Handler as _,
};
use symphony_model::{
    api::{ItemResult, ItemsRequest, ItemsResponse},
    change::reading::{self, ItemBatch},
    records::{Incoming, Outcome},
};
use symphony_protocols::http::Problem;
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use symphony_store::{DatabaseError, Store};

use super::{
    authority::{self, Authorized},
    failure,
};
use crate::{WebState, definitions::Defined};

/// Largest body of `POST /v1/items`, in bytes: a full batch of items of 32 KiB each.
pub(crate) const BODY_SIZE_MAX: usize = 16 * 1024 * 1024;

pub(crate) fn routes() -> Routes<WebState> {
    Routes::new().route(
        authority::needs_term(Operation::change::<ItemsResponse>(
            HttpMethod::Post,
            "/v1/items",
            "Store a batch of items",
        ))
        .takes::<ItemBatch>(),
        store.layer(DefaultBodyLimit::max(BODY_SIZE_MAX)),
    )
}

/// `POST /v1/items`: stores a batch in one transaction.
async fn store(
    State(web): State<WebState>,
    Authorized(fence, JsonBody(request)): Authorized<JsonBody<ItemBatch>>,
) -> Result<Json<ItemsResponse>, Problem> {
    let entries = request.items.len();
    if entries == 0 || entries > ItemsRequest::ENTRIES_MAX {
        let max = ItemsRequest::ENTRIES_MAX;
        return Err(Problem::unprocessable(format!("{entries} items in one request: 1 to {max} are taken")));
    }
    web.has_scraped_items.store(true, Ordering::Relaxed);
    let defined = web.definitions.current().await.map_err(|error| failure::write_failed(&web, &fence, &error))?;
    let ids = stored_ids(&web.database, &defined, &request).await;
    let ids = ids.map_err(|error| failure::write_failed(&web, &fence, &error))?;
    let outcomes = web.database.store_read_items(&fence, &request.items, &request.readings, &ids, &defined.rules).await;
    let outcomes = outcomes.map_err(|error| failure::write_failed(&web, &fence, &error))?;
    let results: Vec<_> = request
        .items
        .into_iter()
        .zip(outcomes)
        .map(|(incoming, outcome)| ItemResult { message_id: incoming.message_id, outcome })
        .collect();
    for result in &results {
        metrics::counter!("symphony_items_received_total", "outcome" => label(result.outcome)).increment(1);
    }
    Ok(Json(ItemsResponse { term: fence.term, results }))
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
