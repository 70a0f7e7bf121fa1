//! `/leader` and `/follower`: 200 or 503, for load balancers and floating addresses.
//!
//! They answer GET, HEAD and OPTIONS, which is what HAProxy sends by default.

use axum::{
    Router,
    extract::{Query, State},
    response::Response,
};
use symphony_adapters::{driver::Status, lease::Lease};
use symphony_model::api::LeaderInfo;
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use tokio::sync::watch;

use super::waiting::{self, LeaderQuery, Standing, Standings, Stopping, answer};

impl Standings for watch::Receiver<Status> {
    fn standing(&self) -> Standing {
        // Without its driver, a node does not hear of the next leader.
        let is_running = self.has_changed().is_ok();
        let status = self.borrow();
        Standing {
            node: status.id.0,
            term: status.term,
            leader: known_leader(&status),
            lease: status.lease.and_then(Lease::remaining).filter(|_| is_running),
            elected_at: status.elected_at,
        }
    }

    async fn changed(&mut self) -> bool {
        Self::changed(self).await.is_ok()
    }
}

/// A node that has not entered its cluster yet, and has no id.
#[derive(Clone)]
pub(crate) struct NotJoined;

impl Standings for NotJoined {
    fn standing(&self) -> Standing {
        Standing { node: 0, term: 0, leader: None, lease: None, elected_at: None }
    }

    async fn changed(&mut self) -> bool {
        std::future::pending().await
    }
}

/// Returns the router of `/leader`, `/leader/events` and `/follower`, which report the state of `source`.
pub fn router<S: Standings + Clone + Sync, Outer>(source: S) -> Router<Outer> {
    routes().into_router().with_state(source)
}

/// Returns the operations of these routes.
pub fn operations() -> Vec<Operation> {
    routes::<NotJoined>().into_operations()
}

fn routes<S: Standings + Clone + Sync>() -> Routes<S> {
    const TOO_MANY: &str = "Too many requests wait for this node already.";
    let probe = |method, path, summary| {
        Operation::new(method, path, summary)
            .returns::<LeaderInfo>(200, "It does.")
            .returns::<LeaderInfo>(503, "It does not. The body names the leader, if one is known.")
    };
    let stream = Operation::new(HttpMethod::Get, "/leader/events", "Follow the leadership of this node")
        .responds(
            200,
            "Server-sent events (`text/event-stream`) for up to an hour: at once, at every change, and regularly in \
             between. The data of each is a JSON object with `node`, `term`, `leader` (an id or null), `leads` \
             (whether `/leader` answers 200), `lease_ms` (what is left of the lease, or 0) and `at_ms` (the Unix time \
             from which that counts).",
        )
        .fails(429, TOO_MANY);

    let mut routes = Routes::new().route(stream, events::<S>);
    for method in [HttpMethod::Get, HttpMethod::Options] {
        let leads = probe(method, "/leader", "Check that this node leads").query::<LeaderQuery>().fails(429, TOO_MANY);
        let follows = probe(method, "/follower", "Check that this node follows a leader");
        routes = routes.route(leads, leader::<S>).route(follows, follower::<S>);
    }
    routes
}

async fn leader<S: Standings>(
    State(source): State<S>,
    Query(query): Query<LeaderQuery>,
    stopping: Stopping,
) -> Response {
    waiting::leader(source, query, stopping).await
}

async fn events<S: Standings>(State(source): State<S>, stopping: Stopping) -> Response {
    waiting::events(source, stopping)
}

async fn follower<S: Standings>(State(source): State<S>) -> Response {
    let Standing { node, term, leader, .. } = source.standing();
    answer(leader.as_ref().is_some_and(|leader| leader.node != node), term, leader)
}

fn known_leader(status: &Status) -> Option<LeaderInfo> {
    status.leader.map(|leader| LeaderInfo { term: status.term, node: leader.0, url: None })
}
