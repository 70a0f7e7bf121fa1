//! The pages about prices, and the parts that they add to the page of an item.
//!
//! - `watchlist`, `compare`: the watchlist and the comparison.
//! - `add`, `import`: the forms that add products and shops.
//! - `item`: the page of an item, with the other offers of `same_product` and the alerts of `watch` and `watch_submit`.
//!
//! This file has the paths of the pages.

mod add;
mod compare;
mod import;
mod item;
mod same_product;
mod watch;
mod watch_submit;
mod watchlist;

use axum::{
    Router,
    routing::{get, post},
};
use symphony_adapters::http::BodyLimit;
use symphony_routes::export;
use symphony_web::{WebState, api::files, ui::forms::console::Console};

use crate::api::comparison_export::ComparisonExport;

/// Returns the routes of the pages that need only the database.
pub(crate) fn routes() -> Router<WebState> {
    export::route::<ComparisonExport, _>("/app")
        .into_router()
        .route("/app/", get(watchlist::start_page))
        .route("/app/watchlist", get(watchlist::list::page))
        .route("/app/products/{name}", get(watchlist::product::page))
        .route("/app/products/{name}/picture", get(watchlist::picture::content))
        .route("/app/compare", get(compare::page))
        .route("/app/items/{id}", get(watchlist::item_page))
        .route("/app/items/{id}/watch", post(watch_submit::set))
        .route("/app/items/{id}/unwatch", post(watch_submit::remove))
}

/// Returns the routes of the pages for operators.
pub(crate) fn console_routes() -> Router<Console> {
    let with_file = BodyLimit(files::BODY_SIZE_MAX);
    Router::new()
        .route(compare::roles::PATH, get(compare::roles::page).post(compare::roles::submit))
        .route("/app/items/{id}/match", get(same_product::choices).post(same_product::submit))
        .route("/app/watchlist", post(watchlist::actions::submit))
        .route("/app/products/{name}", post(watchlist::product::submit))
        .route("/app/products/{name}/address", post(watchlist::address::submit))
        .route("/app/add", get(add::page).post(add::submit))
        .route("/app/import", get(import::page).post(import::submit).layer(with_file.layer()))
        .route("/app/sites/{name}/price", get(add::correction).post(add::correct))
}
