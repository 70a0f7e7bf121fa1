//! `POST /v1/check-ins`: managers report to the leader. `DELETE /v1/lost-replicas`: the owner goes on with fewer.

use axum::{Json, extract::State, handler::Handler as _, http::StatusCode};
use symphony_adapters::http::{BodyLimit, Problem};
use symphony_faults::replicas::{CHECK_IN_PATH, CheckIn, ReplicaRole};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};

use super::{authority, failure};
use crate::WebState;

pub(crate) const LOST_REPLICAS_PATH: &str = "/v1/lost-replicas";

/// Largest check-in, in bytes.
const BODY_SIZE_MAX: usize = 1024;

pub(super) fn check_in_routes() -> Routes<WebState> {
    let operation =
        Operation::change::<()>(HttpMethod::Post, CHECK_IN_PATH, "For managers: tell the leader that one runs");
    let operation = operation.takes::<CheckIn>().fails(421, "This node does not lead.");
    Routes::new().route(operation, check_in.layer(BodyLimit(BODY_SIZE_MAX).layer()))
}

pub(super) fn routes() -> Routes<WebState> {
    let operation = Operation::new(HttpMethod::Delete, LOST_REPLICAS_PATH, "Forget the lost managers and scrapers");
    Routes::new()
        .route(operation.needs_token().responds(204, "Success.").fails(421, "This node does not lead."), forget)
}

async fn check_in(State(web): State<WebState>, JsonBody(check_in): JsonBody<CheckIn>) -> Result<Json<()>, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    if check_in.is_leaving {
        web.replicas.hear_goodbye(&web.database, &fence, ReplicaRole::Manager, &check_in.name).await;
    } else {
        web.replicas.hear(&fence, ReplicaRole::Manager, &check_in.name, None);
    }
    Ok(Json(()))
}

async fn forget(State(web): State<WebState>) -> Result<StatusCode, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let forgotten = web.replicas.forget_lost(&web.database, &fence).await;
    forgotten.map_err(|error| failure::write_failed(&web, &fence, &error))?;

    // The page that follows must not wait for the next observation.
    web.faults.send_modify(|faults| faults.retain(|fault| !fault.subject.is_replica()));
    Ok(StatusCode::NO_CONTENT)
}
