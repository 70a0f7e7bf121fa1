//! `/leader`, `/follower` and `/v1/status`: the state of the cluster, for programs.

use axum::{
    Json,
    extract::{Query, State},
    http::header,
    response::{IntoResponse, Response},
};
use serde::Serialize;
use symphony_cluster::election::{
    probes,
    waiting::{self, LeaderQuery, Stopping},
};
use symphony_model::records::Counts;
use symphony_protocols::http::health::Readiness;
use symphony_service::{Routes, openapi::Operation};

use crate::WebState;

/// Responses must not be cached, because the next election changes them.
const NO_STORE: [(header::HeaderName, &str); 1] = [(header::CACHE_CONTROL, "no-store")];

pub(crate) fn routes() -> Routes<WebState> {
    Routes::new().route(
        Operation::get::<Status>("/v1/status", "Get the leader that this node knows, and the numbers of rows"),
        status,
    )
}

/// `GET|HEAD /leader`: 200 from the promoted leader, 503 with the known leader from other nodes.
pub(crate) async fn leader(
    State(web): State<WebState>,
    Query(query): Query<LeaderQuery>,
    stopping: Stopping,
) -> Response {
    waiting::leader(web.leadership, query, stopping).await
}

/// `GET /leader/events`: whether this node is the promoted leader, as server-sent events.
pub(crate) async fn events(State(web): State<WebState>, stopping: Stopping) -> Response {
    waiting::events(web.leadership, stopping)
}

/// `GET|HEAD /follower`: 200 from a node that follows a leader, 503 from other nodes.
pub(crate) async fn follower(State(web): State<WebState>) -> Response {
    let leadership = web.leadership.current();
    probes::answer(leadership.leader != Some(leadership.me), leadership.term, leadership.info())
}

/// Response to `GET /v1/status`.
#[derive(Debug, Serialize, schemars::JsonSchema)]
struct Status {
    node: u16,
    term: u64,
    leader: Option<u16>,
    leader_url: Option<String>,
    /// Whether this node may write.
    promoted: bool,
    readiness: Readiness,
    /// None while the database is unavailable.
    counts: Option<Counts>,
    /// A random value in this node's database, which the leader keeps changing. Nodes that share a database read the
    /// same one. None while the database is unavailable.
    pulse: Option<String>,
    /// Where the files of nodes or scrapers disagree about a site, a feed or a rule: the first 20, in words.
    disagreements: Vec<String>,
}

/// `GET /v1/status`: the cluster as this node sees it.
async fn status(State(web): State<WebState>) -> Response {
    let leadership = web.leadership.current();
    let (counts, pulse, defined) = tokio::join!(web.database.counts(), web.database.pulse(), web.definitions.current());
    let status = Status {
        node: leadership.me,
        term: leadership.term,
        leader: leadership.leader,
        leader_url: leadership.leader_url,
        promoted: leadership.promoted.is_some(),
        readiness: web.health.report().status,
        counts: counts.ok(),
        pulse: pulse.ok(),
        disagreements: defined.map(|defined| web.disagreements(&defined)).unwrap_or_default(),
    };
    (NO_STORE, Json(status)).into_response()
}
