//! Keeps the live pages available while any web node runs, even without a leader.
//!
//! The manager reads one event stream for each page, and passes it on to all browsers. If the node dies, it continues
//! with another, and the browsers keep their connections.

use std::{sync::Arc, time::Duration};

use axum::{
    Router,
    body::Body,
    extract::{Request, State},
    http::{HeaderMap, StatusCode, Uri, header},
    response::Response,
    routing::{any, get},
};
use futures_util::{StreamExt as _, stream::FuturesUnordered};
use symphony_adapters::{
    backoff::Backoff,
    http::{Bearer, Problem, Proxy, events::Feed},
};
use symphony_config::Config;
use symphony_routes::origin::origin;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::unavailable::unavailable;
use crate::known_leader::KnownLeader;

/// The live pages, and the files that they load.
const PAGES: [&str; 6] =
    ["/app/cluster", "/app/pipeline", "/app/style.css", "/app/live.js", "/app/icon.svg", "/app/manifest.json"];
/// Any node serves this page while no leader is ready.
pub(super) const PROBLEMS_PAGE: &str = "/app/problems";
/// Any node also serves the login while no leader is ready. Without it, a private cluster shows no problems.
pub(super) const LOGIN_PAGE: &str = "/app/login";
/// Every node that has started serves this to everybody, from its memory.
const PROBE_PATH: &str = "/app/icon.svg";
const EVENTS: [&str; 2] = ["/app/cluster/events", "/app/pipeline/events"];

/// Wait for one node before the next one is asked as well.
const HEAD_START: Duration = Duration::from_millis(250);
/// Longest wait for a node's response.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Backoff after an event stream has ended.
const RECONNECT_MIN: Duration = Duration::from_millis(50);
const RECONNECT_MAX: Duration = Duration::from_secs(1);

/// Forwards the live pages, whatever `manager.route` says. Cheap to clone.
#[derive(Clone)]
pub(crate) struct LivePages {
    known_leader: KnownLeader,
    /// Base URLs of the web nodes.
    web: Arc<[String]>,
    proxy: Proxy,
    /// The token for the events, if the web nodes are private.
    relay_bearer: Option<Bearer>,
}

/// A response, and the base URL of the node that has sent it.
struct NodeResponse {
    node: String,
    response: Response,
}

impl LivePages {
    pub(crate) fn new(config: &Config, known_leader: KnownLeader, proxy: Proxy, bearer: &Bearer) -> Self {
        let relay_bearer = config.api.private.then(|| bearer.clone());
        Self { known_leader, web: config.manager.web.clone().into(), proxy, relay_bearer }
    }

    /// Returns the routes. Their event streams end with `stop`.
    pub(crate) fn router(self, stop: &CancellationToken) -> Router {
        let mut router = PAGES.into_iter().fold(Router::new(), |router, path| router.route(path, get(page)));
        for path in EVENTS {
            let pages = self.clone();
            let stream = Feed::start(stop, move |stream| pages.clone().relay(Uri::from_static(path), stream));
            router = router.route(path, get(move |pages, headers| events(pages, headers, stream)));
        }
        router.with_state(self)
    }

    /// Returns the routes of a manager that waits for its database.
    pub(crate) fn router_while_starting(self) -> Router {
        let paths = PAGES.into_iter().chain([PROBLEMS_PAGE]);
        let pages = paths.fold(Router::new(), |router, path| router.route(path, get(page)));
        pages.route(LOGIN_PAGE, any(login)).with_state(self)
    }

    fn nodes(&self) -> Vec<String> {
        self.known_leader.nodes(&self.web)
    }

    /// Returns the first successful response of any node. Without one, returns that of a node which is unavailable,
    /// because it tells why. A node that waits for its database answers like that.
    async fn get(&self, uri: &Uri, headers: &HeaderMap) -> Option<NodeResponse> {
        let mut responses = FuturesUnordered::new();
        for (place, node) in (0_u32..).zip(self.nodes()) {
            responses.push(async move {
                sleep(HEAD_START * place).await;
                let mut request = Request::new(Body::empty());
                *request.uri_mut() = uri.clone();
                *request.headers_mut() = headers.clone();
                let response = timeout(TIMEOUT, self.proxy.forward(&node, request)).await.ok()?.ok()?;
                Some(NodeResponse { node, response })
            });
        }

        let mut unavailable = None;
        while let Some(answer) = responses.next().await {
            match answer.as_ref().map(|answer| answer.response.status()) {
                Some(status) if status.is_success() => return answer,
                Some(StatusCode::SERVICE_UNAVAILABLE) => unavailable = unavailable.or(answer),
                _ => {}
            }
            self.known_leader.request_search();
        }
        unavailable
    }

    /// Passes events on until dropped. Moves to each new leader, because the old one may be frozen or cut off.
    async fn relay(self, uri: Uri, stream: Feed) {
        let headers =
            HeaderMap::from_iter(self.relay_bearer.iter().map(|bearer| (header::AUTHORIZATION, bearer.header())));
        let mut leaders = self.known_leader.subscribe();
        let mut backoff = Backoff::new(RECONNECT_MIN, RECONNECT_MAX);
        loop {
            let relay = async {
                if let Some(NodeResponse { response, .. }) = self.get(&uri, &headers).await
                    && response.status().is_success()
                {
                    backoff.reset();
                    stream.relay(response.into_body()).await;
                }
                stream.clear();
                sleep(backoff.next_wait()).await;
            };
            tokio::select! {
                () = relay => {}
                _ = leaders.changed() => {}
            }
        }
    }
}

/// Returns a page of the first node that answers.
pub(super) async fn page(
    State(pages): State<LivePages>,
    uri: Uri,
    mut headers: HeaderMap,
) -> Result<Response, Problem> {
    // The body is not forwarded.
    headers.remove(header::CONTENT_LENGTH);
    let answer = pages.get(&uri, &headers).await.ok_or_else(no_web_node)?;
    Ok(answer.response)
}

/// Forwards the login page or its form to one node that runs.
///
/// A probe finds that node first. If the form went to several nodes, as a request for a page does, each would count a
/// wrong password.
pub(super) async fn login(State(pages): State<LivePages>, request: Request) -> Result<Response, Problem> {
    let probed = pages.get(&Uri::from_static(PROBE_PATH), &HeaderMap::new()).await.ok_or_else(no_web_node)?;
    pages.proxy.forward(&probed.node, request).await.map_err(|_| no_web_node())
}

fn no_web_node() -> Problem {
    unavailable("no web node answers: start one, or check manager.web")
}

/// Adds a reader. Pages that a web node has served may read the events, and pages of other sites may not.
async fn events(State(pages): State<LivePages>, headers: HeaderMap, stream: Feed) -> Response {
    let mut response = stream.subscribe();
    if let Some(caller) = headers.get(header::ORIGIN)
        && pages.nodes().iter().filter_map(|url| origin(url)).any(|node| *caller == node)
    {
        response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, caller.clone());
    }
    response
}
