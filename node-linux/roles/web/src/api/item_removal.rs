//! `DELETE /v1/items/{id}`: marks an item of another program as gone.

use axum::{
    extract::{Path, Query, State},
    http::StatusCode,
};
use schemars::JsonSchema;
use serde::Deserialize;
use symphony_adapters::http::Problem;
use symphony_model::update::Removal;
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};

use super::{authority, failure};
use crate::WebState;

/// When an item was removed.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RemovalQuery {
    /// Time of the removal, by the clock that gives the item its `scraped_at_ms`. The default is now.
    at_ms: Option<i64>,
}

pub(crate) fn routes() -> Routes<WebState> {
    let operation = Operation::new(HttpMethod::Delete, "/v1/items/{id}", "Mark an item as gone")
        .needs_token()
        .segment::<String>("id", "Id of the item.")
        .query::<RemovalQuery>()
        .responds(204, "The item is gone, perhaps since an earlier request.")
        .fails(404, "No item has this id.")
        .fails(409, "The item has a state from `at_ms` or later, or the scraper reads its site.")
        .fails(421, "This node does not lead.")
        .fails(422, "`at_ms` lies in the future.");
    Routes::new().route(operation, remove)
}

async fn remove(
    State(web): State<WebState>,
    Path(id): Path<String>,
    Query(RemovalQuery { at_ms }): Query<RemovalQuery>,
) -> Result<StatusCode, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let failed = |error| failure::write_failed(&web, &fence, &error);
    let unknown = || Problem::not_found("there is no item of this id; if its message is still in the queue, try again");
    let conflict = |detail| Problem::new(StatusCode::CONFLICT).with_detail(detail);

    let defined = web.definitions.current().await.map_err(failed)?;
    let item = web.database.item(&id).await.map_err(failed)?.ok_or_else(unknown)?.stored.item;
    if defined.sites().any(|site| site.name == defined.present_name(&item.site)) {
        return Err(conflict("the scraper would find this item again; change or remove its site instead"));
    }

    match web.database.remove_item(&fence, &item.id, at_ms, &defined.rules).await.map_err(failed)? {
        Removal::Done => Ok(StatusCode::NO_CONTENT),
        Removal::Unknown => Err(unknown()),
        Removal::Outdated => Err(conflict("the item stays, because its scraped_at_ms is not before at_ms")),
        Removal::InFuture => {
            Err(Problem::unprocessable("at_ms lies in the future; correct the clock, or leave it out"))
        }
    }
}
