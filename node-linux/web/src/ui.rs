//! HTML pages under `/app`. They work without scripts and load nothing from other sites.

mod actions;
mod add;
mod api;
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
mod live;
mod login;
mod offer;
mod operator;
mod overview;
mod pipeline;
mod price_history;
mod price_list;
mod problems;
mod rules;
mod same_product;
mod settings;
mod site;
mod sites;
mod time;
mod timeline;
mod value;
mod watch;

use std::sync::LazyLock;

use axum::{
    Extension, Router,
    extract::DefaultBodyLimit,
    http::{HeaderMap, HeaderValue, StatusCode, Uri, header},
    response::{IntoResponse, Redirect, Response},
    routing::{get, post},
};
use maud::{Markup, html};
use sha2::{Digest, Sha256};
use symphony_model::listing::comparison::ComparisonSelection;
use symphony_pipeline::export;
use symphony_protocols::http::Problem;
use symphony_store::DatabaseError;
use tokio_util::sync::CancellationToken;

pub use self::console::DevControl;
pub(super) use self::{console::Console, layout::Frames, time::in_own_zone};
use self::{
    layout::{Frame, Section},
    live::LivePage,
    overview::Overviews,
};
use super::WebState;

/// Allows our own style sheet and icon, and nothing else. Each page adds what it needs.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'self'; base-uri 'none'; frame-ancestors 'none'; img-src 'self'";
const STYLE: &str = concat!(
    include_str!("../assets/style.css"),
    include_str!("../assets/console.css"),
    include_str!("../assets/offers.css"),
    include_str!("../assets/forms.css")
);
static STYLE_URL: LazyLock<String> = LazyLock::new(|| versioned("/app/style.css", STYLE));
const SCRIPT: &str = include_str!("../assets/live.js");
static SCRIPT_URL: LazyLock<String> = LazyLock::new(|| versioned("/app/live.js", SCRIPT));
const ICON: &str = include_str!("../assets/icon.svg");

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
        .route("/app/items/{id}/watch", post(watch::set))
        .route("/app/items/{id}/unwatch", post(watch::remove))
        .merge(data)
        .route("/app/files", get(files::page))
        .route("/app/files/{sha256}", get(crate::api::files::content))
        .route("/app/files/{sha256}/rows", get(price_list::page))
        .route("/app/style.css", get(|| async { asset("text/css; charset=utf-8", STYLE) }))
        .merge(api::routes())
        .route("/app/live.js", get(|| async { asset("text/javascript; charset=utf-8", SCRIPT) }))
        .route("/app/icon.svg", get(|| async { asset("image/svg+xml", ICON) }))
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
        .route("/app/problems/lists", post(price_list::decide))
        .route("/app/login", get(login::page).post(login::log_in))
        .route("/app/logout", post(login::log_out))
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

/// An HTML response.
struct Page {
    status: StatusCode,
    markup: Markup,
    /// Only a live page may run a script. These are the other origins that it may call, separated by spaces.
    live_origins: Option<String>,
    /// Whether it has pictures from shops. They are a part of the page, so the browser asks nobody for them.
    shows_pictures: bool,
    /// Whether it may show secrets or addresses, so that nothing must store it.
    is_personal: bool,
    /// Whether the browser loads it again in a moment.
    reloads: bool,
}

impl Page {
    fn ok(markup: Markup) -> Self {
        let (live_origins, shows_pictures, is_personal, reloads) = Default::default();
        Self { status: StatusCode::OK, markup, live_origins, shows_pictures, is_personal, reloads }
    }

    /// Returns the page with the status of a refusal.
    fn refused(self, problem: &Problem) -> Response {
        let wait = problem.retry_after.map(|wait| [(header::RETRY_AFTER, wait.as_secs() + 1)]);
        (wait, Self { status: StatusCode::from_u16(problem.status).unwrap_or(StatusCode::FORBIDDEN), ..self })
            .into_response()
    }

    /// Builds an error page with a link to all items.
    fn error(frame: &Frame, status: StatusCode, title: &str, advice: &str) -> Self {
        let body = html! {
            div.notice {
                h1 { (title) }
                p { (advice) }
                p { a.button href="/app/" { "All items" } }
            }
        };
        Self { status, ..Self::ok(layout::page(frame, title, &body)) }
    }

    fn database_error(frame: &Frame, error: &DatabaseError) -> Self {
        match error {
            DatabaseError::Invalid(detail) => Self::error(
                frame,
                StatusCode::BAD_REQUEST,
                "This address is not valid",
                &format!("The reason: {detail}."),
            ),
            error => {
                tracing::warn!(%error, "cannot render a page");
                Self::error(
                    frame,
                    StatusCode::SERVICE_UNAVAILABLE,
                    "The database is not available",
                    "No data is lost. Reload the page in a moment.",
                )
            }
        }
    }
}

impl IntoResponse for Page {
    fn into_response(self) -> Response {
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
        headers.insert(
            header::CACHE_CONTROL,
            HeaderValue::from_static(if self.is_personal { "no-store" } else { "no-cache" }),
        );
        if self.reloads {
            headers.insert(header::REFRESH, HeaderValue::from_static("2"));
        }
        let pictures = if self.shows_pictures { " data:" } else { "" };
        let allowed = match self.live_origins {
            Some(origins) => format!("script-src 'self'; connect-src 'self' {origins}; form-action 'self' {origins}"),
            None => "form-action 'self'".to_owned(),
        };
        let policy = HeaderValue::try_from(format!("{CONTENT_SECURITY_POLICY}{pictures}; {allowed}"));
        headers.insert(
            header::CONTENT_SECURITY_POLICY,
            policy.unwrap_or(HeaderValue::from_static(CONTENT_SECURITY_POLICY)),
        );
        headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        (self.status, headers, layout::without_marks(self.markup)).into_response()
    }
}

/// Returns the URL of an asset. It contains a hash, so that browsers fetch a new version at once.
fn versioned(path: &str, content: &str) -> String {
    let hash = hex::encode(Sha256::digest(content));
    format!("{path}?{}", hash.get(..12).unwrap_or(&hash))
}

fn asset(media_type: &'static str, text: &'static str) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, "max-age=86400")], text)
}

async fn not_found(Extension(frames): Extension<Frames>, uri: Uri) -> Page {
    let frame = frames.read(Section::Other).await;
    let advice = format!("There is no page at {}.", uri.path());
    Page::error(&frame, StatusCode::NOT_FOUND, "Page not found", &advice)
}
