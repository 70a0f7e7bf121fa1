//! The login, the link that sets the password, and the logout.
//!
//! The API token always logs in. A private server also has a password.

use std::{net::SocketAddr, time::Duration};

use axum::{
    Extension, Form,
    extract::{ConnectInfo, Query, State},
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_protocols::http::Problem;
use symphony_store::CredentialKind;

use super::{
    Console, Page, form,
    layout::{self, Frame},
    problems::authorize,
    time, value,
};
use crate::{
    access::{
        password::PASSWORD_LEN_MIN,
        session::{COOKIE_PREFIX, Session},
    },
    preferences::General,
    web::failure,
};

/// Lifetime of a session; of one that the database can end.
const LIFETIME: Duration = Duration::from_secs(8 * 3600);
const PRIVATE_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);

/// The page after a login that names no other.
const DEFAULT_PAGE: &str = "/app/problems";

const FORGOTTEN: &str = "On the server, `symphony password` prints a link that sets a new password.";

#[derive(Deserialize)]
pub(super) struct LoginQuery {
    next: Option<String>,
    /// Whether a form was sent without a login.
    #[serde(default)]
    form_refused: bool,
}

/// `GET /app/login`. A browser may send no cookie with a link from a mail, so the session may exist already.
pub(super) async fn page(
    State(console): State<Console>,
    headers: HeaderMap,
    Query(query): Query<LoginQuery>,
) -> Response {
    let next = next_page(&console, query.next.as_deref());
    let refusal = query.form_refused.then_some("Nothing was changed, because you are not logged in.");
    match Session::of(&console.web.bearer, &headers) {
        Some(_) => Redirect::to(next).into_response(),
        None => render(&console, next, refusal).await.into_response(),
    }
}

/// Returns the form. It leads to the page `next`.
pub(super) fn form(console: &Console, next: Option<&str>) -> Markup {
    let is_private = console.web.config.api.private;
    let hint = match (is_private, &console.dev) {
        (true, _) => FORGOTTEN,
        (false, Some(_)) => "The token is in the file `api.token` of the data folder, by default `symphony-data`.",
        (false, None) => "The token is `api.token` in the configuration of web nodes and managers.",
    };
    let (name, label) = if is_private { ("password", "Password") } else { ("token", "API token") };
    html! {
        form.search method="post" action="/app/login" {
            @if let Some(next) = next { input type="hidden" name="next" value=(next); }
            div.field.grows {
                label for=(name) { (label) }
                input id=(name) type="password" name=(name) required autocomplete="current-password" aria-describedby="hint";
            }
            button { "Log in" }
        }
        p.muted #hint { (value::prose(hint)) }
    }
}

#[derive(Deserialize)]
pub(super) struct LoginForm {
    #[serde(alias = "password")]
    token: String,
    next: Option<String>,
}

/// `POST /app/login`. Another site cannot forge it without the secret.
pub(super) async fn log_in(
    State(console): State<Console>,
    client: Option<Extension<ConnectInfo<SocketAddr>>>,
    headers: HeaderMap,
    Form(form): Form<LoginForm>,
) -> Response {
    let (web, next) = (&console.web, next_page(&console, form.next.as_deref()));
    let begun = async {
        if web.config.api.private && !web.bearer.is_token(form.token.trim()) {
            web.passwords.check(&web.database, client.map(|client| client.ip()), &form.token).await?;
        } else if !web.bearer.is_token(form.token.trim()) {
            metrics::counter!("symphony_unauthorized_requests_total").increment(1);
            return Err(Problem::new(StatusCode::FORBIDDEN).with_detail("this is not the API token"));
        }
        begin(&console, &headers, next).await
    };
    match begun.await {
        Ok(response) => response,
        Err(problem) => render(&console, next, Some(&form::reason(&problem, &[]))).await.refused(&problem),
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Invitation {
    code: String,
    password: String,
    time_zone: Option<String>,
}

/// `GET /app/password`. Opening the link does not use it up, because programs open links to preview them.
pub(super) async fn invitation(State(console): State<Console>, Query(query): Query<Invitation>) -> Response {
    let form = Invitation { code: query.code, ..Invitation::default() };
    match check_invitation(&console, &form.code).await {
        Ok(()) => render_invitation(&console, &form, None).into_response(),
        Err(problem) => render(&console, "/app/", Some(&form::reason(&problem, &[]))).await.refused(&problem),
    }
}

/// `POST /app/password`. Another site cannot forge it without the code.
pub(super) async fn set_password(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<Invitation>,
) -> Response {
    if let Err(problem) = check_invitation(&console, &form.code).await {
        return render(&console, "/app/", Some(&form::reason(&problem, &[]))).await.refused(&problem);
    }
    let web = &console.web;
    let begun = async {
        web.passwords.set(&web.database, &form.password, Some(&form.code)).await?;
        if let Some((time_zone, token)) = form.time_zone.clone().zip(web.leadership.current().promoted)
            && let Ok(general) =
                (General { time_zone: Some(time_zone), public_url: own_url(&console, &headers) }).checked()
            && web.database.set_preference(&token, General::NAME, &general).await.is_ok()
        {
            web.general.send_replace(general);
        }
        begin(&console, &headers, "/app/").await
    };
    begun.await.unwrap_or_else(|problem| render_invitation(&console, &form, Some(&problem)).refused(&problem))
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
    let web = &console.web;
    if let Some(session) = Session::of(&web.bearer, &headers).filter(|_| web.config.api.private) {
        let ended = web.database.remove_login(&session.cookie_value()).await;
        ended.map_err(|error| Page::database_error(&Frame::without_menu(), &error))?;
    }
    Ok(set_cookie(
        &console,
        &headers,
        "",
        Duration::ZERO,
        if web.config.api.private { "/app/login" } else { DEFAULT_PAGE },
    ))
}

/// Returns `next` if it is one of our pages, so that a link cannot send a user elsewhere.
pub(super) fn own_page(next: Option<&str>) -> &str {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && byte != b'\\';
    next.filter(|next| next.starts_with("/app/") && !next.contains("//") && next.bytes().all(is_plain))
        .unwrap_or(DEFAULT_PAGE)
}

fn next_page<'a>(console: &Console, next: Option<&'a str>) -> &'a str {
    let next = next.filter(|next| !matches!(*next, "/" | "/app"));
    own_page(next.or(console.web.config.api.private.then_some("/app/")))
}

async fn check_invitation(console: &Console, code: &str) -> Result<(), Problem> {
    let is_valid = console.web.database.is_credential(CredentialKind::Invitation, code).await;
    match is_valid.map_err(|error| failure::of_read(&error))? && console.web.config.api.private {
        true => Ok(()),
        false => Err(Problem::new(StatusCode::FORBIDDEN).with_detail("this link was used already, or is out of date")),
    }
}

/// Begins a session, and leads to the page `next`.
async fn begin(console: &Console, headers: &HeaderMap, next: &str) -> Result<Response, Problem> {
    let web = &console.web;
    let lifetime = if web.config.api.private { PRIVATE_LIFETIME } else { LIFETIME };
    let value = Session::begin(&web.bearer, lifetime).cookie_value();
    if web.config.api.private {
        web.database.add_login(&value, lifetime).await.map_err(|error| failure::of_read(&error))?;
    }
    Ok(set_cookie(console, headers, &value, lifetime, next))
}

async fn render(console: &Console, next: &str, refusal: Option<&str>) -> Page {
    let main = html! {
        div.heading { h1 { "Log in" } }
        @if let Some(reason) = refusal { p.banner.bad role="alert" { (reason) } }
        (form(console, Some(next)))
    };
    let frame = match console.web.config.api.private {
        true => Frame::without_menu(),
        false => console.frames.read(layout::Section::Other).await,
    };
    Page::ok(layout::page(&frame, "Log in", &main))
}

fn render_invitation(console: &Console, typed: &Invitation, refusal: Option<&Problem>) -> Page {
    let is_first = *console.web.general.borrow() == General::default();
    let main = html! {
        div.heading { h1 { "Choose a password" } }
        (form::refusal(refusal, &[]))
        form.card.panel method="post" action="/app/password" {
            input type="hidden" name="code" value=(typed.code);
            div.inputs {
                div.field {
                    label for="password" { "Password" }
                    input #password type="password" name="password" required minlength=(PASSWORD_LEN_MIN)
                        autocomplete="new-password" aria-describedby="hint";
                    p.hint #hint { "At least " (PASSWORD_LEN_MIN) " characters. It protects all pages." }
                }
                @if is_first { (time::zone_choice(&typed.time_zone.clone().unwrap_or_else(time::system_zone))) }
            }
            div.toolbar { button { "Save and log in" } }
        }
    };
    Page { is_personal: true, ..Page::ok(layout::page(&Frame::without_menu(), "Choose a password", &main)) }
}

/// Returns the base URL at which the browser has reached the only node.
fn own_url(console: &Console, headers: &HeaderMap) -> Option<String> {
    let header = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let host = header("x-forwarded-host").or_else(|| header("host")).filter(|_| console.web.is_standalone)?;
    let scheme = if is_https(console, headers) { "https" } else { "http" };
    Some(format!("{scheme}://{host}{}", header("x-forwarded-prefix").unwrap_or_default()))
}

fn is_https(console: &Console, headers: &HeaderMap) -> bool {
    headers.get("x-forwarded-proto").map_or(console.scheme == "https", |scheme| scheme == "https")
}

fn set_cookie(console: &Console, headers: &HeaderMap, value: &str, lifetime: Duration, next: &str) -> Response {
    let (secure, seconds) = (if is_https(console, headers) { "; Secure" } else { "" }, lifetime.as_secs());
    // On a private server, the login also opens the API for reading, and must come with the link in a mail.
    let (path, same_site) = if console.web.config.api.private { ("/", "Lax") } else { ("/app", "Strict") };
    let cookie =
        format!("{COOKIE_PREFIX}{value}; Max-Age={seconds}; Path={path}; HttpOnly; SameSite={same_site}{secure}");
    ([(header::SET_COOKIE, cookie)], Redirect::to(next)).into_response()
}
