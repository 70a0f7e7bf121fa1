//! The login, and the link that sets the password.
//!
//! The API token always logs in. So does the password, once a user has chosen one.

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use axum::{
    Extension, Form,
    extract::{ConnectInfo, Query, State},
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_adapters::http::Problem;
use symphony_notify::preferences::General;
use symphony_routes::{
    access::{
        password::PASSWORD_LEN_MIN,
        session::{COOKIE_PREFIX, Session},
    },
    problem::read_failed,
};
use symphony_store::{CredentialKind, DatabaseError};

use crate::{
    WebState,
    ui::{
        forms::{console::Console, form, next_page::own_page},
        frame::{
            layout::{self, Frame},
            response::Page,
        },
        widgets::{time, value},
    },
};

/// Lifetime of a session on a public server.
const LIFETIME: Duration = Duration::from_secs(8 * 3600);
/// Lifetime of a session on a private server.
const PRIVATE_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);
/// Lifetime of a session that the database could not note. Nothing can revoke it.
const OUTAGE_LIFETIME: Duration = Duration::from_secs(3600);

const FORGOTTEN: &str = "On the server, `symphony password` prints a link that sets a new password.";
const CLUSTER_HINT: &str = "To choose a password, run `symphony password` on a manager, and open the link that it prints. With \
                            Docker Compose: `docker compose exec manager symphony password`. The secret `api.token` logs in, too.";

/// What a user has logged in with.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Proof {
    ApiToken,
    Password,
}

#[derive(Deserialize)]
pub(crate) struct LoginQuery {
    next: Option<String>,
    /// Whether a form was sent without a login.
    #[serde(default)]
    form_refused: bool,
}

/// `GET /app/login`. A browser may send no cookie with a link from a mail, so the session may exist already.
pub(crate) async fn page(
    State(console): State<Console>,
    headers: HeaderMap,
    Query(query): Query<LoginQuery>,
) -> Response {
    let next = next_page(&console, query.next.as_deref());
    let refusal = query.form_refused.then_some("Nothing was changed, because you are not logged in.");
    match Session::from_headers(&console.web.bearer, &headers) {
        Some(_) => Redirect::to(next).into_response(),
        None => render(&console, next, refusal).await.into_response(),
    }
}

/// Returns the form. It leads to the page `next`.
pub(crate) fn form(console: &Console, next: Option<&str>) -> Markup {
    let is_private = console.web.config.api.private;
    let hint = match &console.dev {
        Some(_) if !is_private => {
            "`symphony password` prints a link that sets a password. The token is in the file `api.token` of the data \
             folder, by default `symphony-data`."
        }
        None if !console.web.is_standalone => CLUSTER_HINT,
        _ => FORGOTTEN,
    };
    let (name, label) = if is_private { ("password", "Password") } else { ("token", "Password or API token") };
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
pub(crate) struct LoginForm {
    #[serde(alias = "password")]
    token: String,
    next: Option<String>,
}

/// `POST /app/login`. Another site cannot forge it without the secret.
pub(crate) async fn log_in(
    State(console): State<Console>,
    client: Option<Extension<ConnectInfo<SocketAddr>>>,
    headers: HeaderMap,
    Form(form): Form<LoginForm>,
) -> Response {
    let web = &console.web;
    let next = next_page(&console, form.next.as_deref());
    let begun = async {
        let proof = check_secret(web, client.map(|client| client.ip()), &form.token).await?;
        begin(&console, &headers, proof, next).await
    };
    match begun.await {
        Ok(response) => response,
        Err(problem) => render(&console, next, Some(&form::reason(&problem, &[]))).await.refused(&problem),
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Invitation {
    code: String,
    password: String,
    time_zone: Option<String>,
}

/// `GET /app/password`. Opening the link does not use it up, because programs open links to preview them.
pub(crate) async fn invitation(State(console): State<Console>, Query(query): Query<Invitation>) -> Response {
    let form = Invitation { code: query.code, ..Invitation::default() };
    match check_invitation(&console, &form.code).await {
        Ok(()) => render_invitation(&console, &form, None).into_response(),
        Err(problem) => render(&console, "/app/", Some(&form::reason(&problem, &[]))).await.refused(&problem),
    }
}

/// `POST /app/password`. Another site cannot forge it without the code.
pub(crate) async fn set_password(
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
        // The form asks for a time zone while there are no general settings. If storing it fails, the user still logs in.
        if let Some((time_zone, fence)) = form.time_zone.clone().zip(web.leadership.current().promoted)
            && let Ok(general) = (General {
                time_zone: Some(time_zone),
                public_url: own_url(&console, &headers).filter(|_| web.is_standalone),
            })
            .checked()
            && web.database.set_preference(&fence, General::NAME, &general).await.is_ok()
        {
            web.general.send_replace(general);
        }
        begin(&console, &headers, Proof::Password, "/app/").await
    };
    begun.await.unwrap_or_else(|problem| render_invitation(&console, &form, Some(&problem)).refused(&problem))
}

fn next_page<'a>(console: &Console, next: Option<&'a str>) -> &'a str {
    let next = next.filter(|next| !matches!(*next, "/" | "/app"));
    own_page(next.or(console.web.config.api.private.then_some("/app/")))
}

/// Accepts the API token or the password.
async fn check_secret(web: &WebState, client: Option<IpAddr>, secret: &str) -> Result<Proof, Problem> {
    if web.bearer.is_token(secret.trim()) {
        return Ok(Proof::ApiToken);
    }
    if !web.config.api.private && matches!(web.database.password_hash().await, Ok(None)) {
        metrics::counter!("symphony_unauthorized_requests_total").increment(1);
        let detail = "this is not the API token, and no password is set";
        return Err(Problem::new(StatusCode::FORBIDDEN).with_detail(detail));
    }
    web.passwords.check(&web.database, client, secret).await?;
    Ok(Proof::Password)
}

async fn check_invitation(console: &Console, code: &str) -> Result<(), Problem> {
    let is_valid = console.web.database.is_credential(CredentialKind::Invitation, code).await;
    match is_valid.map_err(|error| read_failed(&error))? {
        true => Ok(()),
        false => Err(Problem::new(StatusCode::FORBIDDEN).with_detail("this link was used already, or is out of date")),
    }
}

/// Begins a session, and leads to the page `next`.
async fn begin(console: &Console, headers: &HeaderMap, proof: Proof, next: &str) -> Result<Response, Problem> {
    let web = &console.web;
    let lifetime = if web.config.api.private { PRIVATE_LIFETIME } else { LIFETIME };
    // A revocable cookie counts only while the database has it. A private server asks the database about every cookie anyway,
    // so its cookies need not be marked as revocable.
    let is_revocable = proof == Proof::Password && !web.config.api.private;
    let value = Session::begin(&web.bearer, lifetime, is_revocable).cookie_value();
    let needs_note = web.config.api.private || is_revocable;
    let noted = if needs_note { web.database.add_login(&value, lifetime).await } else { Ok(()) };
    match noted {
        Ok(()) => Ok(set_cookie(console, headers, &value, lifetime, next)),
        // The owner needs the cause of the outage. This cookie opens only the pages that tell it, until the database is back.
        Err(DatabaseError::Unavailable(_)) if proof == Proof::ApiToken => {
            let value = Session::begin(&web.bearer, OUTAGE_LIFETIME, false).cookie_value();
            Ok(set_cookie(console, headers, &value, OUTAGE_LIFETIME, "/app/problems"))
        }
        Err(error) => Err(read_failed(&error)),
    }
}

async fn render(console: &Console, next: &str, refusal: Option<&str>) -> Page {
    let main = html! {
        div.heading { h1 { "Log in" } }
        @if let Some(reason) = refusal { p.banner.bad role="alert" { (reason) } }
        @if !*console.web.reaches_database.borrow() {
            p.banner.bad #no-database {
                "Symphony is waiting for its database. Until that is back, only " code { "api.token" } " logs in."
            }
        }
        (form(console, Some(next)))
        // The cookie of a public server does not come with a request from a shop's page, but with one from this link.
        @if !console.web.config.api.private && adds_site(console, next) {
            p.part { "Logged in already? " a href=(next) { "Continue" } "." }
        }
    };
    let frame = match console.web.config.api.private {
        true => Frame::without_menu(&console.web.style),
        false => console.frames.read(layout::Section::Other).await,
    };
    Page::ok(layout::page(&frame, "Log in", &main))
}

fn render_invitation(console: &Console, data: &Invitation, refusal: Option<&Problem>) -> Page {
    let is_first = *console.web.general.borrow() == General::default();
    let protection = match console.web.config.api.private {
        true => "It protects all pages.",
        false => "It protects all changes. Everybody who reaches this server can still read.",
    };
    let main = html! {
        div.heading { h1 { "Choose a password" } }
        (form::refusal(refusal, &[]))
        form.card.panel method="post" action="/app/password" {
            input type="hidden" name="code" value=(data.code);
            div.inputs {
                div.field {
                    label for="password" { "Password" }
                    input #password type="password" name="password" required minlength=(PASSWORD_LEN_MIN)
                        autocomplete="new-password" aria-describedby="hint";
                    p.hint #hint { "At least " (PASSWORD_LEN_MIN) " characters. " (protection) }
                }
                @if is_first { (time::zone_choice(&data.time_zone.clone().unwrap_or_else(time::system_zone))) }
            }
            div.toolbar { button { "Save and log in" } }
        }
    };
    Page {
        is_personal: true,
        ..Page::ok(layout::page(&Frame::without_menu(&console.web.style), "Choose a password", &main))
    }
}

/// Returns the base URL at which the browser has reached this node.
pub fn own_url(console: &Console, headers: &HeaderMap) -> Option<String> {
    let header = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let host = header("x-forwarded-host").or_else(|| header("host"))?;
    let scheme = if is_https(console, headers) { "https" } else { "http" };
    Some(format!("{scheme}://{host}{}", header("x-forwarded-prefix").unwrap_or_default()))
}

fn is_https(console: &Console, headers: &HeaderMap) -> bool {
    headers.get("x-forwarded-proto").map_or(console.scheme == "https", |scheme| scheme == "https")
}

pub(crate) fn set_cookie(
    console: &Console,
    headers: &HeaderMap,
    value: &str,
    lifetime: Duration,
    next: &str,
) -> Response {
    let secure = if is_https(console, headers) { "; Secure" } else { "" };
    let seconds = lifetime.as_secs();
    // On a private server, the login also opens the API for reading, and must come with the link in a mail.
    let (path, same_site) = if console.web.config.api.private { ("/", "Lax") } else { ("/app", "Strict") };
    let cookie =
        format!("{COOKIE_PREFIX}{value}; Max-Age={seconds}; Path={path}; HttpOnly; SameSite={same_site}{secure}");
    ([(header::SET_COOKIE, cookie)], Redirect::to(next)).into_response()
}

/// Returns whether the `next` page adds a site that its query names, as after a bookmarklet.
fn adds_site(console: &Console, next: &str) -> bool {
    let query = console.web.application.navigation().and_then(|it| next.strip_prefix(it.add.path));
    query.is_some_and(|query| query.starts_with('?'))
}
