//! Gives a browser a page where a program gets a server error as JSON. The status stays the same.
//!
//! The page loads nothing else, because no web node may be there to serve a style sheet.

use std::time::Duration;

use axum::{
    body::to_bytes,
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    middleware::Next,
    response::{Html, IntoResponse as _, Response},
};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use symphony_adapters::{
    http::{
        Bearer, Health, Problem,
        problem::{self, from_plain},
        server::REQUEST_TIMEOUT,
    },
    secret::{TOKEN_SIZE, random_secret},
};
use symphony_faults::{DATABASE, Subject, stages::DATABASE_ADVICE};
use tokio::time::timeout;

use super::{disclosure::Reader, is_page};
use crate::prose::{capitalized, prose};

const STYLE: &str = include_str!("outage_page.css");

const PROBLEMS_PAGE: &str = "/app/problems";

/// Time after which the browser asks again, in seconds.
const REFRESH_AFTER_S: u16 = 5;
/// Longest wait for a page. It ends before the server's own limit, whose answer is JSON.
const PAGE_TIMEOUT: Duration = REQUEST_TIMEOUT.saturating_sub(Duration::from_secs(1));
/// Largest problem, in bytes.
const PROBLEM_SIZE_MAX: usize = 64 * 1024;

/// The state of the layer.
#[derive(Clone)]
pub(super) struct OutagePages {
    pub(super) health: Health,
    pub(super) bearer: Bearer,
    pub(super) is_private: bool,
}

/// The content of the page.
struct Outage {
    title: &'static str,
    /// None if the reader may not see it.
    cause: Option<String>,
    remedy: Option<&'static str>,
}

/// What the browser has asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Asked {
    Problems,
    OtherPage,
    Form,
}

/// Returns whether a browser navigates, or sends a form. Scripts, pictures and programs do not ask for HTML by name.
pub fn accepts_html(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(header::ACCEPT).iter().filter_map(|line| line.to_str().ok());
    let mut media_types = lines.flat_map(|line| line.split(',')).filter_map(|range| range.split(';').next());
    media_types.any(|media_type| media_type.trim().eq_ignore_ascii_case("text/html"))
}

/// A middleware around the gate.
pub(super) async fn replace_server_errors(State(pages): State<OutagePages>, request: Request, next: Next) -> Response {
    if !is_page(request.uri().path()) || !accepts_html(request.headers()) {
        return next.run(request).await;
    }
    let asked = match request.uri().path() {
        _ if !request.method().is_safe() => Asked::Form,
        PROBLEMS_PAGE => Asked::Problems,
        _ => Asked::OtherPage,
    };
    let claimed_reader = Reader::new(super::has_proof(&pages.bearer, request.headers()), pages.is_private);

    let response = timeout(PAGE_TIMEOUT, next.run(request)).await.unwrap_or_else(|_| too_slow());
    if !response.status().is_server_error() {
        return response;
    }
    let response = from_plain(response).await;
    if response.headers().get(header::CONTENT_TYPE).is_none_or(|kind| kind != problem::CONTENT_TYPE) {
        // The handler or a web node has made a page already.
        return response;
    }

    // The gate names no reader if the database cannot confirm the login. An authentic cookie then counts.
    let reader = response.extensions().get::<Reader>().copied().unwrap_or(claimed_reader);
    let (head, body) = response.into_parts();
    let body = to_bytes(body, PROBLEM_SIZE_MAX).await.unwrap_or_default();
    let problem = serde_json::from_slice(&body).unwrap_or_else(|_| Problem::new(head.status));
    let outage = Outage::new(problem, pages.health.error_of(DATABASE), reader);

    let mut page = outage.respond(head.status, asked);
    if let Some(wait) = head.headers.get(header::RETRY_AFTER) {
        page.headers_mut().insert(header::RETRY_AFTER, wait.clone());
    }
    page
}

fn too_slow() -> Response {
    let detail = format!("there was no answer within {} s", PAGE_TIMEOUT.as_secs());
    Problem::unavailable(detail, Duration::from_secs(1)).into_response()
}

impl Outage {
    fn new(problem: Problem, database_error: Option<String>, reader: Reader) -> Self {
        let outage = match database_error {
            // Leaders and web nodes need the database, so its error explains theirs.
            Some(error) => Self {
                title: "Symphony is waiting for its database",
                cause: Some(error),
                remedy: Some(DATABASE_ADVICE),
            },
            None => Self {
                title: "Symphony is not available right now",
                cause: Some(problem.detail.unwrap_or(problem.title)),
                remedy: None,
            },
        };
        // Who may see an error of the database may see those of leaders and web nodes, too.
        match reader.substitute(Subject::Database) {
            Some(_) => Self { cause: None, remedy: None, ..outage },
            None => outage,
        }
    }

    fn respond(&self, status: StatusCode, asked: Asked) -> Response {
        // Without a nonce, the page only lacks its style.
        let nonce = random_secret(TOKEN_SIZE).unwrap_or_default();
        let policy = format!(
            "default-src 'none'; style-src 'nonce-{nonce}'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
        );
        let headers = [
            (header::CONTENT_SECURITY_POLICY, policy.as_str()),
            (header::CACHE_CONTROL, "no-store"),
            (header::REFERRER_POLICY, "no-referrer"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ];
        // A refresh would ask for the URL of the form without its fields.
        let refresh = (asked != Asked::Form).then(|| [(header::REFRESH, HeaderValue::from(REFRESH_AFTER_S))]);
        (status, headers, refresh, Html(self.document(asked, &nonce).into_string())).into_response()
    }

    fn document(&self, asked: Asked, nonce: &str) -> Markup {
        html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (self.title) }
                    style nonce=(nonce) { (PreEscaped(STYLE)) }
                }
                body { main { (self.content(asked)) } }
            }
        }
    }

    fn content(&self, asked: Asked) -> Markup {
        html! {
            h1 { (self.title) }
            @match &self.cause {
                Some(cause) => p #cause { (capitalized(cause.trim_end_matches('.'))) "." },
                None => p { "This server is private, so the details need a login." },
            }
            @if let Some(remedy) = self.remedy { p { (prose(remedy)) } }
            p {
                @if asked != Asked::Problems {
                    a href=(PROBLEMS_PAGE) { "Open the Problems page" } " to see what has failed, and what to do. "
                }
                "On the server, " code { "symphony status" } " names the cause."
            }
            footer {
                @if asked == Asked::Form {
                    "Your form may not have been saved. Go back, and send it again when Symphony works."
                } @else {
                    "This page tries again every " (REFRESH_AFTER_S) " seconds."
                }
            }
        }
    }
}
