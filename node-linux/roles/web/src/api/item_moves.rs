//! `/v1/item-moves`: decides about the problem that two sites use the same ids.

use axum::{extract::State, http::StatusCode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_adapters::http::Problem;
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};

use super::{authority, failure};
use crate::WebState;

/// A decision about the moves from one site to another.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct MoveDecision {
    /// The site that had the items.
    pub(crate) from: String,
    /// The site whose messages had their ids.
    pub(crate) to: String,
    /// Whether such moves are intended. Otherwise the next one is a problem again.
    pub(crate) intended: bool,
}

pub(crate) fn routes() -> Routes<WebState> {
    let operation =
        Operation::new(HttpMethod::Post, "/v1/item-moves", "Dismiss the problem that two sites use the same ids")
            .needs_token()
            .takes::<MoveDecision>()
            .responds(204, "The decision is stored.")
            .fails(404, "No item has moved between these sites.")
            .fails(421, "This node does not lead.");
    Routes::new().route(operation, decide)
}

async fn decide(
    State(web): State<WebState>,
    JsonBody(MoveDecision { from, to, intended }): JsonBody<MoveDecision>,
) -> Result<StatusCode, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let decided = if intended {
        web.database.accept_item_moves(&fence, &from, &to).await
    } else {
        web.database.dismiss_item_moves(&fence, &from, &to).await
    };
    let is_known = decided.map_err(|error| failure::write_failed(&web, &fence, &error))?;
    is_known
        .then_some(StatusCode::NO_CONTENT)
        .ok_or_else(|| Problem::not_found("no item has moved between these sites"))
}
