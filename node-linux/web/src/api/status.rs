//! `GET /v1/status`: the state of the cluster as this node sees it.

use axum::{
    Json,
    extract::State,
    http::header,
    response::{IntoResponse, Response},
};
use serde::Serialize;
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
