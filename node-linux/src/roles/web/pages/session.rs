//! Login with the API token, and protection against cross-site request forgery (CSRF).
//!
//! The cookie holds the end of the session, signed with the token. Nodes store nothing, so a session survives a change
//! of leaders, and a new token ends all sessions. Each form carries a second signature, which other sites cannot read.

use axum::{
    Form,
    extract::State,
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_adapters::http::Bearer;

use super::{Console, Page, problems, time};

const COOKIE_PREFIX: &str = "symphony_session=";
const LIFETIME_SECONDS: i64 = 8 * 3600;

/// The session of an operator.
pub(super) struct Session<'a> {
    bearer: &'a Bearer,
    ends_at_ms: i64,
}

impl<'a> Session<'a> {
    /// Returns the session of a request, if its cookie is authentic and has not expired.
    pub(super) fn of(bearer: &'a Bearer, headers: &HeaderMap) -> Option<Self> {
        let lines = headers.get_all(header::COOKIE).iter().filter_map(|line| line.to_str().ok());
        lines.flat_map(|line| line.split(';')).find_map(|cookie| {
            let (ends_at_ms, signature) = cookie.trim().strip_prefix(COOKIE_PREFIX)?.split_once('.')?;
            let session = Self { bearer, ends_at_ms: ends_at_ms.parse().ok()? };
            let is_valid = bearer.verify(&session.claim("session"), signature) && time::now_ms() < session.ends_at_ms;
            is_valid.then_some(session)
        })
    }

    /// Returns the hidden field that each form needs for [`authorize`].
    pub(super) fn csrf_field(&self) -> Markup {
        html! { input type="hidden" name="csrf" value=(self.bearer.sign(&self.claim("form"))); }
    }

    fn claim(&self, purpose: &str) -> String {
        format!("{purpose} {}", self.ends_at_ms)
    }
}

/// Accepts a form only within a session, and only with the field `csrf` of that session.
pub(super) async fn authorize(console: &Console, headers: &HeaderMap, csrf: &str) -> Result<(), Page> {
    let bearer = &console.web.bearer;
    let reason = match Session::of(bearer, headers) {
        Some(session) if bearer.verify(&session.claim("form"), csrf) => return Ok(()),
        Some(_) => "Nothing was changed: the form came from another site or an earlier session.",
        None => "Nothing was changed: you are not logged in.",
    };
    Err(refuse(console, headers, reason).await)
}

#[derive(Deserialize)]
pub(super) struct LoginForm {
    token: String,
}

/// `POST /app/login`. Another site cannot forge it without the token.
pub(super) async fn log_in(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<LoginForm>,
) -> Result<Response, Page> {
    let bearer = &console.web.bearer;
    if !bearer.is_token(form.token.trim()) {
        return Err(refuse(&console, &headers, "This is not the API token.").await);
    }
    let session = Session { bearer, ends_at_ms: time::now_ms() + LIFETIME_SECONDS * 1000 };
    let value = format!("{}.{}", session.ends_at_ms, bearer.sign(&session.claim("session")));
    Ok(set_cookie(&console, &headers, &value, LIFETIME_SECONDS))
}

#[derive(Deserialize)]
pub(super) struct LogoutForm {
    csrf: String,
}

/// `POST /app/logout`.
pub(super) async fn log_out(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<LogoutForm>,
) -> Result<Response, Page> {
    authorize(&console, &headers, &form.csrf).await?;
    Ok(set_cookie(&console, &headers, "", 0))
}

async fn refuse(console: &Console, headers: &HeaderMap, reason: &str) -> Page {
    metrics::counter!("symphony_unauthorized_requests_total").increment(1);
    problems::failure(console, headers, StatusCode::FORBIDDEN, reason).await
}

fn set_cookie(console: &Console, headers: &HeaderMap, value: &str, seconds: i64) -> Response {
    let is_https = headers.get("x-forwarded-proto").map_or(console.scheme == "https", |scheme| scheme == "https");
    let secure = if is_https { "; Secure" } else { "" };
    let cookie = format!("{COOKIE_PREFIX}{value}; Max-Age={seconds}; Path=/app; HttpOnly; SameSite=Strict{secure}");
    ([(header::SET_COOKIE, cookie)], Redirect::to("/app/problems")).into_response()
}
