//! `GET /v1/changes`: the history of items as a stream of changes, for programs. Web nodes and managers serve it.

use axum::{
    Json,
    extract::{FromRef, Query, State},
    http::StatusCode,
};
use schemars::JsonSchema;
use serde::Serialize;
use symphony_adapters::http::Problem;
use symphony_model::change::{ChangeFeed, ChangeQuery};
use symphony_service::{Routes, openapi::Operation};
use symphony_store::Store;

use crate::problem::read_failed;

const LOST: &str = "retention has deleted changes after this cursor, or the database was replaced or restored: get a \
                    cursor with cursor=now, read /v1/items, and continue from that cursor";

/// Response to `GET /v1/changes`.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ChangeFeed")]
struct ChangesResponse {
    #[serde(flatten)]
    changes: ChangeFeed,
    /// Cursor of the next request. Unlike `next`, it notices that the database was restored.
    cursor: String,
}

/// Returns the route of the changes.
pub fn routes<S: Clone + Send + Sync + 'static>() -> Routes<S>
where
    Store: FromRef<S>,
{
    let operation =
        Operation::get::<ChangesResponse>("/v1/changes", "List the changes after a cursor, the oldest first");

    Routes::new().route(operation.query::<ChangeQuery>().fails(410, "Changes after the cursor are lost."), list)
}

async fn list(
    State(database): State<Store>,
    Query(query): Query<ChangeQuery>,
) -> Result<Json<ChangesResponse>, Problem> {
    let non_empty = |text: Option<String>| text.filter(|text| !text.is_empty());
    let query = ChangeQuery {
        site: non_empty(query.site),
        item: non_empty(query.item),
        cursor: non_empty(query.cursor),
        ..query
    };
    let changes = database.marked_change_feed(&query).await.map_err(|error| read_failed(&error))?;
    let (changes, cursor) = changes.ok_or_else(|| Problem::new(StatusCode::GONE).with_detail(LOST))?;
    Ok(Json(ChangesResponse { changes, cursor }))
}
