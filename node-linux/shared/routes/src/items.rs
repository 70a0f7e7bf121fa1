//! `GET /v1/items` and the exports. They need only the database, so web nodes and managers serve them alike.

use axum::{
    Json,
    extract::{FromRef, Path, Query, State},
    http::HeaderMap,
};
use serde::Deserialize;
use symphony_adapters::http::Problem;
use symphony_model::{
    listing::{ItemSelection, ItemSort, ListedItem},
    records::Page,
};
use symphony_service::{Routes, openapi::Operation};
use symphony_store::Store;

use super::export;
use crate::{paging::link_to_next, problem::read_failed};

/// Returns the routes of the items and of the exports.
pub fn routes<S: Clone + Send + Sync + 'static>() -> Routes<S>
where
    Store: FromRef<S>,
{
    Routes::new()
        .route(
            Operation::get::<Page<ListedItem>>("/v1/items", "List or search items")
                .query::<ItemSelection>()
                .parameter::<String>("query", "cursor", "`next` of the previous page.")
                .parameter::<u32>("query", "limit", "Rows on a page, 1 to 200. The default is 50.")
                .bounded("limit", 1..=200),
            list,
        )
        .route(
            Operation::get::<ListedItem>("/v1/items/{id}", "Get an item").segment::<String>("id", "Id of the item."),
            one,
        )
        .merge(export::routes("/v1"))
}

/// `GET /v1/items/{id}`.
pub async fn one(State(database): State<Store>, Path(id): Path<String>) -> Result<Json<ListedItem>, Problem> {
    let item = database.item(&id).await.map_err(|error| read_failed(&error))?;
    item.map(Json).ok_or_else(|| Problem::not_found("there is no item of this id"))
}

/// An [`ItemSelection`] and a page. serde cannot refuse unknown fields beside a flattened struct.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ListQuery {
    search: Option<String>,
    site: Option<String>,
    field: Option<String>,
    value: Option<String>,
    hide_gone: bool,
    sort: ItemSort,
    cursor: Option<String>,
    limit: Option<u32>,
}

/// `GET /v1/items`: a page of items, with a link to the next page.
async fn list(
    State(database): State<Store>,
    Query(query): Query<ListQuery>,
) -> Result<(HeaderMap, Json<Page<ListedItem>>), Problem> {
    let ListQuery { search, site, field, value, hide_gone, sort, cursor, limit } = query;
    let selection = ItemSelection { search, site, field, value, hide_gone, sort }.without_blanks();
    let cursor = cursor.as_deref().filter(|cursor| !cursor.trim().is_empty());
    let page = database.items(&selection, cursor, limit).await.map_err(|error| read_failed(&error))?;
    let headers = link_to_next("/v1/items", page.next.as_deref(), |link| {
        link.extend_pairs(selection.parameters()).extend_pairs(limit.map(|limit| ("limit", limit.to_string())));
    });
    Ok((headers, Json(page)))
}
