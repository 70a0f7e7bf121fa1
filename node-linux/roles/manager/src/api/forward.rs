//! Leads users to the leader: redirects or forwards `/app/…`, and forwards the leader's API.

use std::time::Duration;

use axum::{
    Router,
    body::{Body, HttpBody as _},
    extract::{MatchedPath, Request, State},
    http::{HeaderName, HeaderValue, Method, StatusCode, header},
    response::{IntoResponse as _, Response},
    routing::{any, get},
};
use symphony_adapters::http::{
    ClientError, Problem, Proxy, ProxyError,
    target::{TargetError, target},
};
use symphony_config as config;
use symphony_model::{api::TERM_HEADER, records::Leader};
use symphony_routes::access::accepts_html;
use tokio::time::{sleep, timeout};

use super::{
    leader::no_leader,
    live::{self, LOGIN_PAGE, LivePages, PROBLEMS_PAGE},
};
use crate::{
    known_leader::{KnownLeader, SUPERSEDED},
    write_check::WriteCheck,
};

/// `Retry-After` while no leader is known.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Longest wait of the Problems page and the login for the leader to be ready.
const LEADER_WAIT: Duration = Duration::from_secs(2);
/// Time between two checks whether the leader is alive, while a browser waits for it.
const ALIVE_CHECK_EVERY: Duration = Duration::from_secs(2);

/// Leads users to the leader.
#[derive(Clone)]
pub(crate) struct Forwarder {
    pub(crate) known_leader: KnownLeader,
    pub(crate) mode: config::RouteMode,
    pub(crate) proxy: Proxy,
    pub(crate) check: WriteCheck,
    pub(crate) any_node: LivePages,
}

impl Forwarder {
    /// Returns the routes `/app/…` for any method, `/`, and the paths of the leader's API.
    pub(crate) fn router(self, leader_paths: &[String]) -> Router {
        // The API is always proxied, because clients leave the token out after a redirect to another host.
        let api = leader_paths.iter().fold(Router::new(), |router, path| router.route(path, any(send_to_leader)));
        let api = api.with_state(Self { mode: config::RouteMode::Proxy, ..self.clone() });
        Router::new()
            .route("/", get(|| async { redirect("/app/") }))
            .route("/app", get(|| async { redirect("/app/") }))
            .route("/app/", any(send_to_leader))
            .route(PROBLEMS_PAGE, any(problems_page))
            .route(LOGIN_PAGE, any(login_page))
            .route("/app/{*path}", any(send_to_leader))
            .with_state(self)
            .merge(api)
    }

    async fn has_ready_leader(&self) -> bool {
        timeout(LEADER_WAIT, self.check.has_ready_leader()).await == Ok(true)
    }

    /// Returns why a node does not answer at all. One that answers serves the pages, even if it does not lead any more.
    async fn why_silent(&self, leader: &Leader) -> Option<String> {
        match self.check.client.leader(&leader.url).await {
            Err(ClientError::Unavailable(reason)) => Some(reason),
            _ => None,
        }
    }

    /// Waits until a node stops answering, and returns why. A slow page is no such case, but a frozen process is.
    async fn until_silent(&self, leader: &Leader) -> String {
        loop {
            sleep(ALIVE_CHECK_EVERY).await;
            if let Some(reason) = self.why_silent(leader).await {
                return reason;
            }
        }
    }
}

/// Serves the Problems page from the leader, or from any web node if no leader is ready. The page is needed most then.
async fn problems_page(State(forwarder): State<Forwarder>, request: Request) -> Result<Response, Problem> {
    let is_read = request.method() == Method::GET;
    if !is_read || forwarder.has_ready_leader().await {
        return send_to_leader(State(forwarder), request).await;
    }
    let (head, _) = request.into_parts();
    live::page(State(forwarder.any_node), head.uri, head.headers).await
}

/// Serves the login from any web node if no leader is ready, because a private cluster shows its Problems page only after
/// a login.
async fn login_page(State(forwarder): State<Forwarder>, request: Request) -> Result<Response, Problem> {
    if forwarder.has_ready_leader().await {
        return send_to_leader(State(forwarder), request).await;
    }
    live::login(State(forwarder.any_node), request).await
}

async fn send_to_leader(State(forwarder): State<Forwarder>, request: Request) -> Result<Response, Problem> {
    let leader = forwarder.known_leader.current().ok_or_else(|| {
        forwarder.known_leader.request_search();
        no_leader()
    })?;
    match forwarder.mode {
        config::RouteMode::Redirect => {
            let location = target(&leader.url, request.uri()).map_err(not_understood)?;
            // At a dead leader, a browser would show an error of its own, and never come back here.
            if accepts_html(request.headers())
                && let Some(reason) = forwarder.why_silent(&leader).await
            {
                return Err(not_forwarded(&forwarder.known_leader, ProxyError::Unreachable(reason)));
            }
            Ok(redirect(&location))
        }
        config::RouteMode::Proxy => {
            let wants_any_leader = is_of_publisher(&request);
            let response = forward(&forwarder, leader, request).await;
            if matches!(&response, Ok(response) if response.status() == StatusCode::MISDIRECTED_REQUEST) {
                forwarder.known_leader.request_search();
                // Clients such as curl retry a 503, but not a 421.
                if wants_any_leader {
                    return Err(no_leader());
                }
            }
            response.map_err(|error| not_forwarded(&forwarder.known_leader, error))
        }
    }
}

/// Returns whether a request stores or removes items, and names no term.
fn is_of_publisher(request: &Request) -> bool {
    let route = request.extensions().get::<MatchedPath>().map(MatchedPath::as_str);
    matches!(route, Some("/v1/items" | "/v1/items/{id}")) && !request.headers().contains_key(TERM_HEADER)
}

/// Forwards a request to `leader`. If a later leader is known before the response begins, that one gets the request,
/// unless repeating it could do harm.
async fn forward(forwarder: &Forwarder, mut leader: Leader, request: Request) -> Result<Response, ProxyError> {
    let (head, mut body) = request.into_parts();
    let is_repeatable = head.method.is_safe() && body.is_end_stream();
    let is_of_browser = accepts_html(&head.headers);
    loop {
        let request = Request::from_parts(head.clone(), std::mem::replace(&mut body, Body::empty()));
        tokio::select! {
            response = forwarder.proxy.forward(&leader.url, request) => return response,
            () = forwarder.known_leader.superseded(&leader) => {}
            // A frozen leader may get no successor, and nobody waits a minute for a page.
            reason = forwarder.until_silent(&leader), if is_of_browser => {
                return Err(ProxyError::Timeout(reason));
            }
        }
        let next = forwarder.known_leader.current().filter(|_| is_repeatable);
        leader = next.ok_or_else(|| ProxyError::Unreachable(SUPERSEDED.into()))?;
    }
}

/// Returns a 307, which keeps the method and the body and is not cached.
fn redirect(location: &str) -> Response {
    let Ok(location) = HeaderValue::from_str(location) else {
        return not_understood(TargetError::Unencoded).into_response();
    };
    let headers: [(HeaderName, HeaderValue); 2] =
        [(header::LOCATION, location), (header::CACHE_CONTROL, HeaderValue::from_static("no-store"))];
    (StatusCode::TEMPORARY_REDIRECT, headers).into_response()
}

fn not_understood(error: TargetError) -> Problem {
    Problem::bad_request(error.to_string())
}

fn not_forwarded(known_leader: &KnownLeader, error: ProxyError) -> Problem {
    let status = match error {
        ProxyError::Target(error) => return not_understood(error),
        ProxyError::Timeout(_) => StatusCode::GATEWAY_TIMEOUT,
        _ => {
            known_leader.request_search();
            StatusCode::BAD_GATEWAY
        }
    };
    tracing::debug!(%error, "a request was not forwarded");
    let mut problem = Problem::new(status).with_detail(match error {
        ProxyError::Timeout(_) => "the leader did not answer in time",
        _ => "the leader cannot be reached",
    });
    problem.retry_after = Some(RETRY_AFTER);
    problem
}
