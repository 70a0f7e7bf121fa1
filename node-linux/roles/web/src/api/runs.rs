//! `POST /v1/runs`: the start of a run, the items that are gone, and its result. `POST /v1/runs/batch` takes several.

use axum::{Json, extract::State};
use symphony_adapters::http::Problem;
use symphony_faults::WriteKind;
use symphony_model::{
    records::Token,
    run::{RunBatch, RunMessage, RunResponse},
};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};

use super::{
    authority::{self, Authorized},
    failure,
};
use crate::{WebState, runs::RunWriter};

pub(crate) fn routes() -> Routes<WebState> {
    let post = |path, summary| authority::needs_term(Operation::change::<RunResponse>(HttpMethod::Post, path, summary));

    Routes::new()
        .route(
            post("/v1/runs", "Store the start, the gone items or the result of a run").takes::<RunMessage>(),
            store_one,
        )
        .route(post("/v1/runs/batch", "Store several messages about runs").takes::<RunBatch>(), store_batch)
}

async fn store_one(
    State(web): State<WebState>,
    Authorized(fence, JsonBody(message)): Authorized<JsonBody<RunMessage>>,
) -> Result<Json<RunResponse>, Problem> {
    store(&web, &fence, &[message]).await
}

async fn store_batch(
    State(web): State<WebState>,
    Authorized(fence, JsonBody(batch)): Authorized<JsonBody<RunBatch>>,
) -> Result<Json<RunResponse>, Problem> {
    check_count("messages", batch.messages.len(), RunBatch::MESSAGES_MAX)?;
    store(&web, &fence, &batch.messages).await
}

async fn store(web: &WebState, fence: &Token, messages: &[RunMessage]) -> Result<Json<RunResponse>, Problem> {
    for message in messages {
        check_count("gone items", message.gone.len(), RunMessage::GONE_MAX)?;
    }

    let write = async {
        let defined = web.definitions.current().await?;
        RunWriter {
            manager: &*web.application,
            database: &web.database,
            alerting: &web.alerting,
            defined: &defined,
            fence,
        }
        .store(messages)
        .await
    };
    let gone = web.writes.observe(WriteKind::Runs, fence, Box::pin(write)).await;
    let gone = gone.map_err(|error| failure::upload_failed(web, fence, &error))?;
    if messages.iter().any(|message| message.result.is_some()) {
        web.alerting.run_ended.notify_one();
    }
    Ok(Json(RunResponse { term: fence.term, gone }))
}

fn check_count(what: &str, count: usize, max: usize) -> Result<(), Problem> {
    if count > max {
        return Err(Problem::unprocessable(format!("{count} {what} in one request: up to {max} are taken")));
    }
    Ok(())
}
