//! Login with the API token, and logout.

use axum::{
    Form,
    extract::{Query, State},
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde::Deserialize;

use super::{
    Console, Page,
    layout::{self, Section},
    problems::authorize,
    session::{COOKIE_PREFIX, LIFETIME_SECONDS, Session},
    value,
};

/// The page after a login that names no other.
const DEFAULT_PAGE: &str = "/app/problems";

#[derive(Deserialize)]
pub(super) struct LoginQuery {
    next: Option<String>,
}

/// `GET /app/login`. A browser sends no cookie with a link from a mail, so the session may exist already.
pub(super) async fn page(
    State(console): State<Console>,
    headers: HeaderMap,
    Query(query): Query<LoginQuery>,
) -> Response {
    let next = own_page(query.next.as_deref());
    match Session::of(&console.web.bearer, &headers) {
        Some(_) => Redirect::to(next).into_response(),
        None => render(&console, next, None).await.into_response(),
    }
}

/// Returns the form. It leads to the page `next`.
pub(super) fn form(console: &Console, next: Option<&str>) -> Markup {
    html! {
        form.search method="post" action="/app/login" {
            @if let Some(next) = next { input type="hidden" name="next" value=(next); }
            div.field.grows {
                label for="token" { "API token" }
                input #token type="password" name="token" required autocomplete="current-password" aria-describedby="hint";
            }
            button { "Log in" }
        }
        p.muted #hint {
            @if console.dev.is_some() {
                (value::prose("The token is in the file `api.token` of the data folder, by default `symphony-data`."))
            } @else {
                (value::prose("The token is `api.token` in the configuration of web nodes and managers."))
            }
        }
    }
}

#[derive(Deserialize)]
pub(super) struct LoginForm {
    token: String,
    next: Option<String>,
}

/// `POST /app/login`. Another site cannot forge it without the token.
pub(super) async fn log_in(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<LoginForm>,
) -> Result<Response, Page> {
    let (bearer, next) = (&console.web.bearer, own_page(form.next.as_deref()));
    if !bearer.is_token(form.token.trim()) {
        metrics::counter!("symphony_unauthorized_requests_total").increment(1);
        let page = render(&console, next, Some("This is not the API token.")).await;
        return Err(Page { status: StatusCode::FORBIDDEN, ..page });
    }
    let value = Session::begin(bearer).cookie_value();
    Ok(set_cookie(&console, &headers, &value, LIFETIME_SECONDS, next))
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
    Ok(set_cookie(&console, &headers, "", 0, DEFAULT_PAGE))
}

async fn render(console: &Console, next: &str, refusal: Option<&str>) -> Page {
    let main = html! {
        div.heading { h1 { "Log in" } }
        @if let Some(reason) = refusal { p.banner.bad role="alert" { (reason) } }
        (form(console, Some(next)))
    };
    Page::ok(layout::page(&console.frames.read(Section::Other).await, "Log in", &main))
}

/// Returns `next` if it is one of our pages, so that a link cannot send a user elsewhere after the login.
fn own_page(next: Option<&str>) -> &str {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && byte != b'\\';
    next.filter(|next| next.starts_with("/app/") && !next.contains("//") && next.bytes().all(is_plain))
        .unwrap_or(DEFAULT_PAGE)
}

fn set_cookie(console: &Console, headers: &HeaderMap, value: &str, seconds: i64, next: &str) -> Response {
    let is_https = headers.get("x-forwarded-proto").map_or(console.scheme == "https", |scheme| scheme == "https");
    let secure = if is_https { "; Secure" } else { "" };
    let cookie = format!("{COOKIE_PREFIX}{value}; Max-Age={seconds}; Path=/app; HttpOnly; SameSite=Strict{secure}");
    ([(header::SET_COOKIE, cookie)], Redirect::to(next)).into_response()
}
