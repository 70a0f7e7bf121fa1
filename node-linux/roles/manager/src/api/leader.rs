//! `PUT /v1/leader`: a leader announces itself. `GET /v1/leader`: returns the leader.

use axum::{
    Json,
    extract::State,
    handler::Handler as _,
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use symphony_adapters::http::{BodyLimit, Problem};
use symphony_model::{
    api::LeaderInfo,
    records::{Leader, Token},
};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};

use super::unavailable::unavailable;
use crate::known_leader::{Change, KnownLeader, OfferError};

/// Largest announcement, in bytes.
const BODY_SIZE_MAX: usize = 4 * 1024;

pub(crate) fn routes() -> Routes<KnownLeader> {
    Routes::new()
        .route(Operation::get::<LeaderInfo>("/v1/leader", "Get the leader that the manager knows"), show)
        .route(
            Operation::change::<LeaderInfo>(HttpMethod::Put, "/v1/leader", "For web nodes: announce a new leader")
                .takes::<LeaderInfo>()
                .fails(409, "The manager knows a later leader."),
            announce.layer(BodyLimit(BODY_SIZE_MAX).layer()),
        )
}

/// Returns the response while no leader is known.
pub(crate) fn no_leader() -> Problem {
    unavailable("no leader is known yet")
}

async fn show(State(known_leader): State<KnownLeader>) -> Result<Response, Problem> {
    Ok(respond(&known_leader.current().ok_or_else(no_leader)?))
}

async fn announce(
    State(known_leader): State<KnownLeader>,
    JsonBody(info): JsonBody<LeaderInfo>,
) -> Result<Response, Problem> {
    let url =
        info.url.ok_or_else(|| Problem::unprocessable("url is missing: users could not be sent to the leader"))?;
    let leader = Leader { token: Token { term: info.term, holder: info.node }, url };
    match known_leader.offer(leader.clone()) {
        Ok(Change::Leader | Change::Url) => tracing::debug!(term = info.term, node = info.node, "announced"),
        Ok(Change::None) => {}
        Err(error @ OfferError::Url { .. }) => return Err(Problem::unprocessable(error.to_string())),
        Err(OfferError::Stale(current)) => {
            let detail = format!("term {} is not above term {}", info.term, current.token.term);
            let conflict = Problem::new(StatusCode::CONFLICT).with_detail(detail);
            return Err(conflict.with("term", current.token.term).with("leader", info_of(&current)));
        }
    }
    Ok(respond(&known_leader.current().unwrap_or(leader)))
}

fn respond(leader: &Leader) -> Response {
    ([(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))], Json(info_of(leader))).into_response()
}

fn info_of(leader: &Leader) -> LeaderInfo {
    LeaderInfo { term: leader.token.term, node: leader.token.holder, url: Some(leader.url.clone()) }
}
