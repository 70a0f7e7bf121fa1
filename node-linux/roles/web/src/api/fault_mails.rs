//! `POST /v1/fault-mails`: lets one of several managers send each mail about a fault.

use axum::{Json, Router, extract::State, routing::post};
use symphony_adapters::http::{Bearer, require_token};
use symphony_faults::{CLAIMS_PATH, MailClaim, MailClaims, MailGrant};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use tokio::time::Instant;

use crate::WebState;

pub(super) fn routes() -> Routes<WebState> {
    let summary = "Claim the mail about faults, so that no other manager sends it";
    let operation = Operation::change::<MailGrant>(HttpMethod::Post, CLAIMS_PATH, summary).takes::<MailClaim>();
    Routes::new().route(operation, claim)
}

/// Returns the route of a node that waits for the database. The managers must agree on the notice about just that.
pub(crate) fn router_while_starting(bearer: Bearer) -> Router {
    let claims = MailClaims::default();
    let claim = async move |JsonBody(claim): JsonBody<MailClaim>| Json(claims.grant(claim, &[], Instant::now()));
    require_token(Router::new().route(CLAIMS_PATH, post(claim)), bearer)
}

async fn claim(State(web): State<WebState>, JsonBody(claim): JsonBody<MailClaim>) -> Json<MailGrant> {
    Json(web.mail_claims.grant(claim, &web.faults.borrow(), Instant::now()))
}
