//! HTML pages under `/app`. They work without scripts and load nothing from other sites.

mod actions;
mod add;
mod api;
mod assets;
mod changes;
mod channels;
mod chart;
mod cluster;
mod compare;
mod console;
mod feeds;
mod fields;
mod files;
mod form;
mod import;
mod item;
mod item_trace;
mod items;
mod layout;
mod list;
mod list_problems;
mod live;
mod login;
mod logout;
mod next_page;
mod offer;
mod operator;
mod overview;
mod pipeline;
mod price_history;
mod price_list;
mod problems;
mod response;
mod rule_summary;
mod rules;
mod same_product;
mod settings;
mod site;
mod site_card;
mod sites;
mod time;
mod timeline;
mod value;
mod watch;
mod watch_submit;

use axum::{
    Extension, Router,
    extract::DefaultBodyLimit,
    http::{StatusCode, Uri},
    response::Redirect,
    routing::{get, post},
};
use symphony_model::listing::comparison::ComparisonSelection;
use symphony_pipeline::export;
use tokio_util::sync::CancellationToken;

pub use self::console::DevControl;
pub(super) use self::{console::Console, layout::Frames, time::in_own_zone};
use self::{layout::Section, live::LivePage, overview::Overviews, response::Page};
use super::WebState;

/// Returns the routes of the pages that need only the database, and a redirect from `/`.
pub(crate) fn routes(frames: Frames) -> Router<WebState> {
    let overviews = Extension(Overviews::default());
    let exports = export::routes("/app").merge(export::route::<ComparisonSelection, _>("/app")).into_router();
    let data = exports.route("/app/items/{id}/json", get(symphony_pipeline::items::one));
    Router::new()
        .route("/", get(|| async { Redirect::temporary("/app/") }))
        .route("/app", get(|| async { Redirect::temporary("/app/") }))
        .route("/app/", get(items::page).layer(overviews.clone()))
        .route("/app/changes", get(changes::page).layer(overviews.clone()))
        .route("/app/compare", get(compare::page).layer(overviews.clone()))
        .route("/app/sites", get(sites::page).layer(overviews))
        .route("/app/items/{id}", get(item::page))
        .route("/app/items/{id}/watch", post(watch_submit::set))
        .route("/app/items/{id}/unwatch", post(watch_submit::remove))
        .merge(data)
        .route("/app/files", get(files::page))
        .route("/app/files/{sha256}", get(crate::api::files::content))
        .route("/app/files/{sha256}/rows", get(price_list::page))
        .merge(assets::routes())
        .merge(api::routes())
        .route("/app/{*other}", get(not_found))
        .layer(Extension(frames))
}

/// Returns the routes of the pages for operators. Their event streams end with `stop`.
pub(crate) fn console_routes(console: Console, stop: &CancellationToken) -> Router {
    let with_file = DefaultBodyLimit::max(crate::api::files::BODY_SIZE_MAX);
    Router::new()
        .merge(LivePage::Cluster.routes(&console, stop))
        .merge(LivePage::Pipeline.routes(&console, stop))
        .route("/app/problems", get(problems::page))
        .route("/app/problems/retry", post(problems::retry))
        .route("/app/problems/lists", post(problems::decide_list))
        .route("/app/login", get(login::page).post(login::log_in))
        .route("/app/logout", post(logout::log_out))
        .route("/app/password", get(login::invitation).post(login::set_password))
        .route("/app/actions", post(actions::run))
        .route("/app/items/{id}/match", get(same_product::choices).post(same_product::submit))
        .route("/app/add", get(add::page).post(add::submit))
        .route("/app/import", get(import::page).post(import::submit).layer(with_file))
        .route("/app/sites/{name}", get(site::page))
        .route("/app/sites/{name}/edit", get(site::edit).post(site::save))
        .route("/app/sites/{name}/price", get(add::correction).post(add::correct))
        .route("/app/lists", get(feeds::page).post(feeds::begin).layer(with_file))
        .route("/app/lists/{name}", get(feeds::edit).post(feeds::upload).layer(with_file))
        .route("/app/list", post(feeds::submit))
        .route("/app/rules", get(rules::page))
        .route("/app/rules/{name}", get(rules::edit))
        .route("/app/rule", get(rules::new).post(rules::submit))
        .route("/app/settings", get(settings::page).post(settings::submit))
        .with_state(console)
}

async fn not_found(Extension(frames): Extension<Frames>, uri: Uri) -> Page {
    let frame = frames.read(Section::Other).await;
    let advice = format!("There is no page at {}.", uri.path());
    Page::error(&frame, StatusCode::NOT_FOUND, "Page not found", &advice)
}
