//! `GET /v1/status`: the state of the cluster as this node sees it.

use axum::{
    Json,
    extract::State,
    http::{HeaderMap, header},
    response::{IntoResponse, Response},
};
use serde::Serialize;
use symphony_adapters::http::health::Readiness;
use symphony_model::records::Counts;
use symphony_routes::access::has_proof;
use symphony_service::{Routes, openapi::Operation};

use crate::{
    WebState,
    problems::{self, ProblemEntry, ProblemSummary, unless_away},
};

/// Most problems that the status lists.
const PROBLEMS_LISTED_MAX: usize = 20;

/// Responses must not be cached, because the next election changes them.
const NO_STORE: [(header::HeaderName, &str); 1] = [(header::CACHE_CONTROL, "no-store")];

pub(crate) fn routes() -> Routes<WebState> {
    Routes::new().route(
        Operation::get::<Status>(
            "/v1/status",
            "Get the leader that this node knows, the numbers of rows, and the problems",
        ),
        status,
    )
}

/// Response to `GET /v1/status`.
#[derive(Debug, Serialize, schemars::JsonSchema)]
struct Status {
    /// Id of the node that answers.
    node: u16,
    /// The latest term that it knows.
    term: u64,
    /// Id of the leader that it knows.
    leader: Option<u16>,
    /// Base URL of that leader.
    leader_url: Option<String>,
    /// Whether this node may write.
    promoted: bool,
    readiness: Readiness,
    /// Numbers of rows in the database. Null while the database is unavailable.
    counts: Option<Counts>,
    /// A random value in this node's database, which the leader keeps changing. Nodes that share a database read the
    /// same one. None while the database is unavailable.
    pulse: Option<String>,
    /// Where the files of nodes or scrapers disagree about a site, a feed or a rule: the first 20, in words.
    disagreements: Vec<String>,
    /// While the database is unavailable, only the faults of the cluster are listed.
    problems: ProblemList,
}

/// The entries of the Problems page.
#[derive(Debug, Serialize, schemars::JsonSchema)]
struct ProblemList {
    /// The number of all problems, as in the menu.
    total: u64,
    /// The first 20, the gravest first.
    entries: Vec<ProblemEntry>,
}

impl ProblemList {
    fn new(mut entries: Vec<ProblemEntry>) -> Self {
        let total = ProblemSummary::new(&entries).total;
        entries.truncate(PROBLEMS_LISTED_MAX);
        Self { total, entries }
    }
}

/// `GET /v1/status`: the cluster as this node sees it.
async fn status(State(web): State<WebState>, headers: HeaderMap) -> Response {
    let leadership = web.leadership.current();
    let (counts, pulse, defined, mut problems) = tokio::join!(
        unless_away(&web, web.database.counts()),
        unless_away(&web, web.database.pulse()),
        unless_away(&web, web.definitions.current()),
        problems::read(&web),
    );
    if has_proof(&web.bearer, &headers) {
        problems.iter_mut().for_each(ProblemEntry::reveal_reason);
    }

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
        problems: ProblemList::new(problems),
    };
    (NO_STORE, Json(status)).into_response()
}
