//! `/leader` and `/follower`: 200 or 503, for load balancers and floating addresses.
//!
//! They answer GET, HEAD and OPTIONS, which is what HAProxy sends by default.

use std::time::Duration;

use axum::{
    Json, Router,
    extract::{Query, State},
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
    routing::get,
};
use serde::Deserialize;
use symphony_adapters::{
    driver::Status,
    http::Problem,
    lease::{BootTime, Lease},
};
use symphony_model::api::LeaderInfo;
use symphony_service::openapi::Operation;
use tokio::sync::watch;

/// `?for=3s`: how long the node must have led. In that time, the previous leader's host gives up a floating address.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub struct Tenure {
    /// How long the node must have led, such as `3s`.
    #[schemars(with = "String")]
    #[serde(default, rename = "for", with = "symphony_config::duration")]
    min: Duration,
}

impl Tenure {
    /// Returns whether the node of `status` was elected long enough ago.
    pub fn is_reached(&self, status: &Status) -> bool {
        status.elected_at.map_or(Duration::ZERO, |elected| BootTime::now().saturating_since(elected)) >= self.min
    }
}

/// Returns the routes of the role `node`.
pub(crate) fn routes(status: watch::Receiver<Status>) -> Router {
    Router::new()
        .route("/leader", get(leader).options(leader))
        .route("/follower", get(follower).options(follower))
        .with_state(status)
}

/// Returns 200 or 503, with the leader that this node knows.
pub fn answer(has_role: bool, term: u64, leader: Option<LeaderInfo>) -> Response {
    let code = if has_role { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    match leader {
        Some(leader) => (code, [(header::CACHE_CONTROL, "no-store")], Json(leader)).into_response(),
        None => Problem::new(StatusCode::SERVICE_UNAVAILABLE)
            .with_detail("no leader is known")
            .with("term", term)
            .into_response(),
    }
}

async fn leader(State(status): State<watch::Receiver<Status>>, Query(tenure): Query<Tenure>) -> Response {
    let status = status.borrow();
    let has_lease = status.lease.and_then(Lease::remaining).is_some();
    answer(has_lease && tenure.is_reached(&status), status.term, known_leader(&status))
}

async fn follower(State(status): State<watch::Receiver<Status>>) -> Response {
    let status = status.borrow();
    answer(!status.is_leader(), status.term, known_leader(&status))
}

fn known_leader(status: &Status) -> Option<LeaderInfo> {
    status.leader.map(|leader| LeaderInfo { term: status.term, node: leader.0, url: None })
}

/// Describes the routes for OpenAPI.
pub fn describe() -> Vec<Operation> {
    let probe = |method, path, summary| {
        Operation::new(method, path, summary)
            .returns::<LeaderInfo>(200, "It does.")
            .returns::<LeaderInfo>(503, "It does not. The body names the leader, if one is known.")
    };
    let probes = ["get", "options"].map(|method| {
        [
            probe(method, "/leader", "Check that this node leads").query::<Tenure>(),
            probe(method, "/follower", "Check that this node follows a leader"),
        ]
    });
    probes.into_iter().flatten().collect()
}
