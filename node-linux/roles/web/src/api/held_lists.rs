//! `/v1/held-lists`: the price lists that wait for an operator, because they are held or refused.
//!
//! Every node accepts a decision. It only changes the state of the list, and the leader then acts on that.

use std::time::Duration;

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
};
use schemars::JsonSchema;
use serde::Serialize;
use symphony_adapters::http::Problem;
use symphony_model::feed::ListState;
use symphony_model::lists::ReceivedList;
use symphony_notify::describe_list_state;
use symphony_routes::problem::read_failed;
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};

use crate::WebState;

/// `Retry-After` if a decision cannot be stored.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// An operator's decision about a list.
#[derive(Clone, Copy)]
pub(crate) enum Decision {
    Accept,
    Retry,
    Dismiss,
}

/// A price list that waits for a decision.
#[derive(Serialize, JsonSchema)]
struct HeldList {
    /// Identifies the list in a decision.
    id: i64,
    /// Name of its feed.
    feed: String,
    /// Path of its file.
    path: String,
    /// SHA-256 of its file.
    sha256: String,
    /// `held` if it can be accepted, or `refused` if it cannot be read.
    state: &'static str,
    /// Why it waits, in words.
    reason: String,
    /// A few rows that show how it differs from the last list, in words.
    evidence: Vec<String>,
}

pub(crate) fn routes() -> Routes<WebState> {
    let summary = "List the latest 50 price lists that are held or refused";
    Routes::new()
        .route(Operation::get::<Vec<HeldList>>("/v1/held-lists", summary).needs_token(), list)
        .merge(decision_route("accept", Decision::Accept, "Store a held list as it is"))
        .merge(decision_route("retry", Decision::Retry, "Read and check a list again"))
        .merge(decision_route("dismiss", Decision::Dismiss, "Drop a list, and change no item"))
}

/// Stores a decision. Returns 404 unless the list waits for it: a refused list cannot be accepted.
pub(crate) async fn decide(web: &WebState, id: i64, decision: Decision) -> Result<(), Problem> {
    let state = match decision {
        Decision::Accept => ListState::Accepted,
        Decision::Retry => ListState::Waiting,
        Decision::Dismiss => ListState::Dismissed,
    };
    match web.database.decide_received_list(id, state).await {
        Ok(true) => Ok(()),
        Ok(false) => Err(Problem::not_found("no list of this id waits for this decision")),
        Err(error) => Err(Problem::unavailable(format!("the decision was not stored: {error}"), RETRY_AFTER)),
    }
}

fn decision_route(action: &str, decision: Decision, summary: &str) -> Routes<WebState> {
    let operation = Operation::new(HttpMethod::Post, &format!("/v1/held-lists/{{id}}/{action}"), summary)
        .needs_token()
        .segment::<i64>("id", "`id` of the list.")
        .responds(204, "The decision is stored.")
        .fails(404, "No list of this id waits for this decision.");
    Routes::new().route(operation, move |State(web): State<WebState>, Path(id): Path<i64>| async move {
        decide(&web, id, decision).await.map(|()| StatusCode::NO_CONTENT)
    })
}

async fn list(State(web): State<WebState>) -> Result<Json<Vec<HeldList>>, Problem> {
    let lists = web.database.held_or_refused_lists().await.map_err(|error| read_failed(&error))?;
    Ok(Json(lists.into_iter().map(HeldList::from).collect()))
}

impl From<ReceivedList> for HeldList {
    fn from(list: ReceivedList) -> Self {
        let reason = describe_list_state(&list);
        let evidence = list.evidence();
        let ReceivedList { id, settings, path, sha256, state, .. } = list;
        Self { id, feed: settings.name, path, sha256, state: state.name(), reason, evidence }
    }
}
