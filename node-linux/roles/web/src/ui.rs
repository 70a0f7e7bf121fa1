//! HTML pages under `/app`. They work without scripts and load nothing from other sites.
//!
//! - `stored_items`, `stored_files`, `lists`, `tracking`, `status`, `account`: the pages, by subject.
//! - `api_reference`, `logout`: the API page, and the end of a session.
//! - `forms`, `widgets`, `frame`: the parts that pages are built from.
//!
//! This file has the paths of the pages.

pub mod account;
mod api_reference;
pub mod forms;
pub mod frame;
pub(crate) mod lists;
mod logout;
mod status;
mod stored_files;
pub mod stored_items;
pub mod tracking;
pub mod widgets;

use axum::{
    Extension, Router,
    http::{StatusCode, Uri},
    response::Redirect,
    routing::{get, post},
};
use symphony_adapters::http::BodyLimit;
use symphony_routes::export;
use tokio_util::sync::CancellationToken;

use self::forms::background;

pub use self::forms::console::DevControl;
use self::{
    account::{login, settings},
    forms::actions,
    frame::{assets, layout::Section, response::Page},
    lists::{feeds, rows},
    status::{live::LivePage, problems},
    stored_files::files,
    stored_items::{changes, items},
    tracking::{erase, new_site, rules, site, sites},
    widgets::overview::Overviews,
};
pub(super) use self::{forms::console::Console, frame::layout::Frames, widgets::time::in_own_zone};
use super::WebState;

/// Returns the routes of the pages that need only the database, and a redirect from `/`.
pub(crate) fn routes(frames: Frames) -> Router<WebState> {
    let overviews = Extension(Overviews::default());
    let exports = export::routes("/app").into_router();
    let data = exports.route("/app/items/{id}/json", get(symphony_routes::items::one));
    Router::new()
        .route("/", get(|| async { Redirect::temporary("/app/") }))
        .route("/app", get(|| async { Redirect::temporary("/app/") }))
        .route("/app/items", get(items::page).layer(overviews.clone()))
        .route("/app/changes", get(changes::page).layer(overviews.clone()))
        .route("/app/sites", get(sites::page).layer(overviews.clone()))
        .merge(frames.web.application.pages().layer(overviews))
        .merge(data)
        .route("/app/files", get(files::page))
        .route("/app/files/{sha256}", get(crate::api::files::content))
        .route("/app/files/{sha256}/rows", get(rows::page))
        .merge(assets::routes())
        .merge(api_reference::routes())
        .route("/app/{*other}", get(not_found))
        .layer(Extension(frames))
}

/// Returns the routes of the pages for operators. Their event streams end with `stop`.
pub(crate) fn console_routes(console: Console, stop: &CancellationToken) -> Router {
    let with_file = BodyLimit(crate::api::files::BODY_SIZE_MAX);
    Router::new()
        .merge(LivePage::Cluster.routes(&console, stop))
        .merge(LivePage::Pipeline.routes(&console, stop))
        .route("/app/problems", get(problems::page))
        .route("/app/problems/retry", post(problems::retry))
        .route("/app/problems/lists", post(problems::decide_list))
        .route("/app/problems/replicas", post(problems::forget_replicas))
        .route("/app/login", get(login::page).post(login::log_in))
        .route("/app/logout", post(logout::log_out))
        .route("/app/password", get(login::invitation).post(login::set_password))
        .route("/app/actions", post(actions::run))
        .route(background::ROUTE, get(background::page).post(background::cancel))
        .route("/app/erase", get(erase::page).post(erase::submit))
        .route(new_site::PATH, get(new_site::page).post(new_site::submit))
        .route("/app/sites/{name}", get(site::page))
        .route("/app/sites/{name}/edit", get(site::edit).post(site::save))
        .route("/app/lists", get(feeds::page).post(feeds::begin).layer(with_file.layer()))
        .route("/app/lists/{name}", get(feeds::edit).post(feeds::upload).layer(with_file.layer()))
        .route("/app/list", post(feeds::submit))
        .route("/app/rules", get(rules::page))
        .route("/app/rules/{name}", get(rules::edit))
        .route("/app/rule", get(rules::new).post(rules::submit))
        .route("/app/settings", get(settings::page).post(settings::submit))
        .merge(console.web.application.console_pages())
        .layer(Extension(background::Jobs::new(stop)))
        .with_state(console)
}

async fn not_found(Extension(frames): Extension<Frames>, uri: Uri) -> Page {
    let frame = frames.read(Section::Other).await;
    let advice = format!("There is no page at {}.", uri.path());
    Page::error(&frame, StatusCode::NOT_FOUND, "Page not found", &advice)
}
