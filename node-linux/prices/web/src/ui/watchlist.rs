//! The watchlist, and the page of a tracked product.

pub(crate) mod actions;
pub(crate) mod address;
pub(super) mod done;
mod facts;
pub(crate) mod list;
pub(crate) mod picture;
mod prices;
pub(crate) mod product;
mod row;
pub(super) mod settings;

use axum::{
    Extension,
    extract::{Path, Query, Request, State},
    handler::Handler as _,
    http::HeaderMap,
    response::{IntoResponse as _, Response},
};
use symphony_web::{
    WebState,
    ui::{
        frame::layout::Frames,
        stored_items::{chart::ChartView, items},
    },
};

use self::product::ProductPage;
use crate::{tracked::Tracked as _, ui::item};

/// `GET /app/`: the watchlist if there are tracked products. Otherwise, or with one of its parameters, the list of items.
pub(crate) async fn start_page(State(web): State<WebState>, request: Request) -> Response {
    let query = request.uri().query().unwrap_or_default().as_bytes();
    let wants_items = url::form_urlencoded::parse(query).any(|(name, _)| items::PARAMETERS.contains(&&*name));
    if !wants_items && web.definitions.current().await.is_ok_and(|defined| defined.has_products()) {
        list::page.call(request, web).await
    } else {
        items::page.call(request, web).await
    }
}

/// `GET /app/items/{id}`. The variants of a tracked product share its page.
pub(crate) async fn item_page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Path(id): Path<String>,
    Query(view): Query<ChartView>,
    headers: HeaderMap,
) -> Response {
    match product_of(&web, &id).await {
        Some(name) => ProductPage { view, ..ProductPage::new(&frames, &headers, &name) }.render().await.into_response(),
        None => item::respond(&web, &frames, &id, view, &headers, None).await,
    }
}

async fn product_of(web: &WebState, item_id: &str) -> Option<String> {
    let defined = web.definitions.current().await.ok().filter(|defined| defined.has_products())?;
    let site = web.database.item(item_id).await.ok()??.stored.item.site;
    defined.product(&site).is_some().then_some(site)
}
