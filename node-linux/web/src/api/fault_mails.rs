//! `POST /v1/fault-mails`: lets one of several managers send each mail about a fault.

use axum::{Json, extract::State};
use symphony_pipeline::faults::{CLAIMS_PATH, MailClaim, MailGrant};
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

async fn claim(State(web): State<WebState>, JsonBody(claim): JsonBody<MailClaim>) -> Json<MailGrant> {
    Json(web.mail_claims.grant(claim, &web.faults.borrow(), Instant::now()))
}
