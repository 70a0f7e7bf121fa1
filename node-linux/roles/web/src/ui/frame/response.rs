//! A page as an HTTP response: its status, its security headers, and the error pages.

use axum::{
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use maud::{Markup, html};
use symphony_adapters::http::Problem;
use symphony_store::DatabaseError;

use super::layout::{self, Frame};

/// Allows our own style sheet, manifest and icon, and nothing else. Each page adds what it needs.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; style-src 'self'; manifest-src 'self'; base-uri 'none'; frame-ancestors 'none'; img-src 'self'";

/// An HTML response.
pub struct Page {
    /// The status of the response.
    pub status: StatusCode,
    /// The whole document.
    pub markup: Markup,
    /// Only a live page may run a script. These are the other origins that it may call, separated by spaces.
    pub live_origins: Option<String>,
    /// Whether it has pictures from shops. They are a part of the page, so the browser asks nobody for them.
    pub shows_pictures: bool,
    /// Whether it may show secrets or addresses, so that nothing must store it.
    pub is_personal: bool,
    /// Whether the browser loads it again in a moment.
    pub reloads: bool,
}

impl Page {
    /// Returns a page with the status 200.
    pub fn ok(markup: Markup) -> Self {
        Self {
            status: StatusCode::OK,
            markup,
            live_origins: None,
            shows_pictures: false,
            is_personal: false,
            reloads: false,
        }
    }

    /// Returns the page with the status of a refusal.
    pub(crate) fn refused(self, problem: &Problem) -> Response {
        let wait = problem.retry_after.map(|wait| [(header::RETRY_AFTER, wait.as_secs() + 1)]);
        (wait, Self { status: StatusCode::from_u16(problem.status).unwrap_or(StatusCode::FORBIDDEN), ..self })
            .into_response()
    }

    /// Builds an error page with a link to the start page. After a server error, the link leads to the Problems page.
    pub fn error(frame: &Frame, status: StatusCode, title: &str, advice: &str) -> Self {
        let body = html! {
            div.notice {
                h1 { (title) }
                p { (advice) }
                @if status.is_server_error() {
                    p { a.button href="/app/problems" { "Open the Problems page" } }
                } @else {
                    p { a.button href="/app/" { "Start page" } }
                }
            }
        };
        Self { status, ..Self::ok(layout::page(frame, title, &body)) }
    }

    /// Returns the page that explains an error of the database.
    pub fn database_error(frame: &Frame, error: &DatabaseError) -> Self {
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
                    "Reload the page in a moment. If that does not help, the Problems page has the cause.",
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
