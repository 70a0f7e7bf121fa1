//! `POST /v1/runs`: the start of a run, the items that are gone, and its result.

use axum::{Json, extract::State};
use symphony_model::run::{RunMessage, RunResponse};
use symphony_protocols::http::Problem;
use symphony_service::{format::request::JsonBody, openapi::Operation};

use super::{
    WebState,
    authority::{self, Authorized},
    failure,
};

/// Stores a message about a run in one transaction.
pub(super) async fn store(
    State(web): State<WebState>,
    Authorized(token, JsonBody(message)): Authorized<JsonBody<RunMessage>>,
) -> Result<Json<RunResponse>, Problem> {
    let (count, max) = (message.gone.len(), RunMessage::GONE_MAX);
    if count > max {
        return Err(Problem::unprocessable(format!("{count} gone items in one request: up to {max} are taken")));
    }
    let defined = web.definitions.current().await.map_err(|error| failure::of_write(&web, &token, &error))?;
    let site = defined.present_name(&message.site);
    let turned = message.result.as_ref().map(|result| web.alerting.notices().of_site(site, result));
    let gone = web.database.store_run(&token, &message, &defined.rules, turned).await;
    let gone = gone.map_err(|error| failure::of_write(&web, &token, &error))?;
    if message.result.is_some() {
        web.alerting.run_ended.notify_one();
    }
    Ok(Json(RunResponse { term: token.term, gone }))
}

/// Describes the route for OpenAPI.
pub(super) fn describe() -> Vec<Operation> {
    let store =
        Operation::change::<RunResponse>("post", "/v1/runs", "Store the start, the gone items or the result of a run");
    vec![authority::describe(store).takes::<RunMessage>()]
}
