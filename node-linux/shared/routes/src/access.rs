//! Decides who gets in. Web nodes and managers put all their routes behind this gate.
//!
//! The routes accept two *proofs*: `api.token`, and the cookie of a session. A program may have a token of its own, which
//! can be revoked. The gate checks that token and its scope in the database, and replaces it by `api.token` in the request. It
//! drops a cookie whose login has ended. Unless `api.private` is off, it also refuses requests without a proof.
//!
//! - `password`, `session`: the login.
//! - `disclosure`: what an answer may show without a proof.
//! - `outage_page`: the page that a browser gets instead of a server error.
//! - `base_path`: the links below the path of a reverse proxy.
//!
//! The cookie of a login is signed with the token. It is HTTP-only and same-site, and with TLS it is also marked as
//! secure. Forms carry a signature against cross-site requests. The pages run only their own script, and the user's
//! browser contacts no shop.

mod base_path;
pub mod disclosure;
mod outage_page;
pub mod password;
pub mod session;
#[cfg(test)]
mod tests;

use std::{net::SocketAddr, time::Duration};

use axum::{
    Router,
    extract::{ConnectInfo, Request, State},
    http::{Extensions, HeaderMap, HeaderValue, Method, StatusCode, Uri, header},
    middleware::{self, Next},
    response::{IntoResponse as _, Redirect, Response},
};
use symphony_adapters::{
    http::{Bearer, BodyLimit, Health, Listener, Problem},
    secret::{TOKEN_SIZE, random_secret},
};
use symphony_config::Config;
use symphony_model::api::TokenScope;
use symphony_notify::encoded;
use symphony_service::HEALTH_PATHS;
use symphony_store::{CredentialKind, DatabaseError, Store};
use tokio::time::timeout;

pub use self::outage_page::accepts_html;
use self::{
    disclosure::Reader,
    outage_page::OutagePages,
    session::{COOKIE_PREFIX, Session},
};
use crate::{heavy_reads, problem::read_failed};

/// The start of a program's token.
pub const TOKEN_PREFIX: &str = "symphony_";

/// Time for which the link that sets the password works.
const INVITATION_LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// What a login needs.
const LOGIN_PATHS: [&str; 6] = [
    "/app/login",
    "/app/password",
    "/app/style.css",
    "/app/icon.svg",
    // Browsers fetch these without cookies.
    "/app/icon.png",
    "/app/manifest.json",
];

/// The pages that tell of a failed database, with their events and their script.
const OUTAGE_PATHS: [&str; 6] =
    ["/app/problems", "/app/pipeline", "/app/pipeline/events", "/app/cluster", "/app/cluster/events", "/app/live.js"];
/// Longest wait of these pages for the database to confirm a login.
const OUTAGE_WAIT: Duration = Duration::from_secs(2);

/// The routes that need `api.token` itself. There, a program could get a new token or set the password, and so keep its
/// access after its own token is revoked.
const OWNER_PATHS: [&str; 2] = ["/v1/tokens", "/v1/password"];

#[derive(Clone)]
struct Gate {
    /// None while the role starts.
    database: Option<Store>,
    bearer: Bearer,
    metrics: Option<Bearer>,
    is_private: bool,
}

/// Puts the routes of a server behind the gate.
pub fn protect(router: Router, config: &Config, database: Store, bearer: Bearer, health: &Health) -> Router {
    let gate = Gate::new(config, Some(database), &bearer);
    let router = router.layer(BodyLimit::USUAL.layer());
    let router = router.layer(middleware::from_fn(heavy_reads::one_at_a_time));
    let router = router.layer(middleware::from_fn_with_state(gate, admit));
    for_browsers(router, config, bearer, health)
}

/// Puts the routes of a role that starts behind the gate, which treats the database as unavailable.
///
/// The fallback stays open. It tells only that the role starts, and other processes rely on its status.
pub fn protect_start(router: Router, config: &Config, bearer: Bearer, health: &Health) -> Router {
    let gate = Gate::new(config, None, &bearer);
    let router = router.route_layer(middleware::from_fn_with_state(gate, admit));
    for_browsers(router, config, bearer, health)
}

/// Lets the listener of such routes answer under any host name, if they are private.
pub fn with_host_policy(listener: Listener, config: &Config) -> Listener {
    if config.api.private { listener.with_any_host() } else { listener }
}

/// Deletes the password, and ends all logins. Returns the path of a link that sets a new one, once.
pub async fn reset_password(database: &Store) -> Result<String, DatabaseError> {
    let code = random_secret(TOKEN_SIZE).map_err(|error| DatabaseError::Unavailable(error.to_string()))?;
    database.reset_password(&code, INVITATION_LIFETIME).await?;
    Ok(format!("/app/password?code={code}"))
}

/// Adds the outage page, and the base path of all links.
fn for_browsers(router: Router, config: &Config, bearer: Bearer, health: &Health) -> Router {
    let pages = OutagePages { health: health.clone(), bearer, is_private: config.api.private };
    let router = router.layer(middleware::from_fn_with_state(pages, outage_page::replace_server_errors));
    base_path::serve_below(router, config.base_path())
}

async fn admit(State(gate): State<Gate>, mut request: Request, next: Next) -> Result<Response, Problem> {
    let path = request.uri().path().to_owned();
    let method = request.method().clone();
    gate.exchange_token(&method, &path, request.headers_mut()).await?;
    let reader = gate.identify(&mut request).await.map_err(|error| read_failed(&error))?;
    if reader == Reader::Stranger && !is_open(&path) {
        return Ok(refuse(request.method(), request.uri(), "this server is private"));
    }

    request.extensions_mut().insert(reader);
    let mut response = reader.redact(&path, next.run(request).await).await;
    // The outage page shows its cause only to some readers.
    response.extensions_mut().insert(reader);
    Ok(response)
}

impl Gate {
    fn new(config: &Config, database: Option<Store>, bearer: &Bearer) -> Self {
        Self {
            database,
            bearer: bearer.clone(),
            metrics: config.api.metrics_bearer().ok(),
            is_private: config.api.private,
        }
    }

    /// Drops the cookies whose logins have ended, and returns who sends the request.
    async fn identify(&self, request: &mut Request) -> Result<Reader, DatabaseError> {
        let path = request.uri().path();
        let tells_of_outage = request.method().is_safe() && OUTAGE_PATHS.contains(&path);
        let is_open = is_open(path);

        let headers = request.headers_mut();
        if self.is_private || Session::all(&self.bearer, headers).any(|session| session.is_revocable) {
            if tells_of_outage {
                self.check_login_or_signature(headers).await;
            } else if is_open {
                // The login page and the style sheet must work without the database, so a failure is ignored.
                // `check_login` has removed the cookie by then, and the request goes on without it.
                let _ = timeout(OUTAGE_WAIT, self.check_login(headers)).await;
            } else if let Err(error) = self.check_login(headers).await
                // On a public server, the request goes on without its cookie: everybody may read.
                && self.is_private
            {
                return Err(error);
            }
        }
        Ok(Reader::new(has_proof(&self.bearer, headers), self.is_private))
    }

    /// Replaces the valid token of a program by `api.token`. Refuses a request outside its scope.
    async fn exchange_token(&self, method: &Method, path: &str, headers: &mut HeaderMap) -> Result<(), Problem> {
        if path == "/metrics" && self.metrics.as_ref().is_some_and(|metrics| metrics.admits(headers)) {
            headers.insert(header::AUTHORIZATION, self.bearer.header());
        }
        let given = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.rsplit(' ').next());
        let Some(token) = given.filter(|token| token.starts_with(TOKEN_PREFIX) && !self.bearer.is_token(token)) else {
            return Ok(());
        };
        let scope = async { self.database()?.token_scope(token).await };
        let Some(scope) = scope.await.map_err(|error| read_failed(&error))? else { return Ok(()) };
        match why_not(scope, method, path) {
            None => drop(headers.insert(header::AUTHORIZATION, self.bearer.header())),
            // A program may send its token with every request. There, it counts as none.
            Some(_) if method.is_safe() && is_open(path) => {}
            Some(reason) => return Err(Problem::new(StatusCode::FORBIDDEN).with_detail(reason)),
        }
        Ok(())
    }

    /// Leaves only a cookie whose login the database knows.
    async fn check_login(&self, headers: &mut HeaderMap) -> Result<(), DatabaseError> {
        let cookies: Vec<_> = Session::all(&self.bearer, headers).map(|session| session.cookie_value()).collect();
        headers.remove(header::COOKIE);
        for value in cookies {
            if self.database()?.is_credential(CredentialKind::Login, &value).await?
                && let Ok(cookie) = HeaderValue::try_from(format!("{COOKIE_PREFIX}{value}"))
            {
                headers.insert(header::COOKIE, cookie);
                break;
            }
        }
        Ok(())
    }

    /// As [`Self::check_login`]. If the database cannot tell whether a login was ended, an authentic cookie counts.
    async fn check_login_or_signature(&self, headers: &mut HeaderMap) {
        let mut checked = headers.clone();
        if let Ok(Ok(())) = timeout(OUTAGE_WAIT, self.check_login(&mut checked)).await {
            *headers = checked;
        }
    }

    fn database(&self) -> Result<&Store, DatabaseError> {
        self.database.as_ref().ok_or_else(|| DatabaseError::Unavailable("this process is still starting".to_owned()))
    }
}

/// Returns why the token of a program does not allow a request, if that is so.
fn why_not(scope: TokenScope, method: &Method, path: &str) -> Option<&'static str> {
    if OWNER_PATHS.iter().any(|start| path.starts_with(start)) {
        return Some("this request needs api.token itself");
    }
    match scope {
        TokenScope::All => None,
        TokenScope::Send => (method != Method::POST || path != "/v1/items").then_some("this token can only send items"),
        TokenScope::Read => (!method.is_safe()).then_some("this token can only read"),
    }
}

/// Returns whether a request has `api.token` or an authentic cookie.
pub fn has_proof(bearer: &Bearer, headers: &HeaderMap) -> bool {
    bearer.admits(headers) || Session::from_headers(bearer, headers).is_some()
}

/// Returns whether a private server answers everybody at a path.
fn is_open(path: &str) -> bool {
    HEALTH_PATHS.contains(&path) || LOGIN_PATHS.contains(&path)
}

/// Returns whether a path is for people.
fn is_page(path: &str) -> bool {
    matches!(path, "/" | "/app") || path.starts_with("/app/")
}

/// Leads a browser to the login, and tells a program what it lacks, and for which `reason`.
pub fn refuse(method: &Method, uri: &Uri, reason: &str) -> Response {
    if is_page(uri.path()) {
        return to_login(method, uri);
    }
    metrics::counter!("symphony_unauthorized_requests_total").increment(1);
    let detail = format!("{reason}: send a token in the header Authorization: Bearer …");
    ([(header::WWW_AUTHENTICATE, "Bearer")], Problem::new(StatusCode::UNAUTHORIZED).with_detail(detail)).into_response()
}

/// Returns the extension of a request that has the address of its client.
pub fn client_of(extensions: &Extensions) -> Extensions {
    let mut client = Extensions::new();
    if let Some(address) = extensions.get::<ConnectInfo<SocketAddr>>() {
        client.insert(*address);
    }
    client
}

/// Redirects to the login, which then leads back to the page. A form is not sent again.
pub fn to_login(method: &Method, page: &Uri) -> Response {
    let next = page.path_and_query().filter(|_| method.is_safe());
    let query = next.map_or("form_refused=true".to_owned(), |next| format!("next={}", encoded(next.as_str())));
    Redirect::to(&format!("/app/login?{query}")).into_response()
}
