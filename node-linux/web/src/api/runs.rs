//! `POST /v1/runs`: the start of a run, the items that are gone, and its result.

use std::collections::BTreeMap;

use axum::{Json, extract::State};
use symphony_model::{
    alert::Channel,
    records::Token,
    run::{RunMessage, RunResponse, RunResult},
};
use symphony_protocols::http::Problem;
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use symphony_store::{DatabaseError, ProductRun};

use super::{
    authority::{self, Authorized},
    failure,
};
use crate::WebState;

pub(crate) fn routes() -> Routes<WebState> {
    let operation = Operation::change::<RunResponse>(
        HttpMethod::Post,
        "/v1/runs",
        "Store the start, the gone items or the result of a run",
    );

    Routes::new().route(authority::needs_term(operation).takes::<RunMessage>(), store)
}

/// Stores a message about a run in one transaction.
async fn store(
    State(web): State<WebState>,
    Authorized(fence, JsonBody(message)): Authorized<JsonBody<RunMessage>>,
) -> Result<Json<RunResponse>, Problem> {
    let count = message.gone.len();
    let max = RunMessage::GONE_MAX;
    if count > max {
        return Err(Problem::unprocessable(format!("{count} gone items in one request: up to {max} are taken")));
    }
    let gone = Box::pin(store_with_notices(&web, &fence, &message)).await;
    let gone = gone.map_err(|error| failure::write_failed(&web, &fence, &error))?;
    if message.result.is_some() {
        web.alerting.run_ended.notify_one();
    }
    Ok(Json(RunResponse { term: fence.term, gone }))
}

/// Returns the number of items that the message marks as gone.
async fn store_with_notices(web: &WebState, fence: &Token, message: &RunMessage) -> Result<u64, DatabaseError> {
    let defined = web.definitions.current().await?;
    let rules = &*defined.rules;
    let Some(result) = &message.result else { return web.database.store_run(fence, message, rules, None).await };
    let name = defined.present_name(&message.site);
    let notices = web.alerting.notices();

    if let Some(site) = defined.product(name) {
        let word = |notice, product: &_, others: &_| notices.product_health(notice, product, others);
        let run = ProductRun { message, result, site, sites: &defined.products, rules, word: &word };
        return web.database.store_product_run(fence, &run).await;
    }
    if !result.unread.is_empty() {
        report_unread(web, fence, name, message.started_at_ms, result).await?;
    }
    web.database.store_run(fence, message, rules, Some(notices.site_condition(name, result))).await
}

/// Reports the watched items, and those of start pages, that a run is the first not to read. The keys make a repeated
/// message harmless.
async fn report_unread(
    WebState { database, alerting, .. }: &WebState,
    fence: &Token,
    site: &str,
    started_at_ms: i64,
    result: &RunResult,
) -> Result<(), DatabaseError> {
    let before = database.site_runs(site).await?.unwrap_or_default();
    if before.finished(started_at_ms, result, 0).is_none() {
        return Ok(());
    }
    let unread = before.newly_unread(result);
    let mut by_recipient: BTreeMap<String, (Channel, Vec<String>)> = BTreeMap::new();
    for item in unread.iter().filter(|item| item.is_start) {
        by_recipient.entry(String::new()).or_default().1.push(item.id.clone());
    }
    for watch in database.watches_of(&unread.iter().map(|item| item.id.as_str()).collect::<Vec<_>>()).await? {
        by_recipient.entry(watch.recipient.clone()).or_insert((watch.channel(), Vec::new())).1.push(watch.item_id);
    }
    for (place, (channel, ids)) in by_recipient.values().enumerate() {
        let items = database.items_with_ids(ids).await?;
        let items: Vec<_> = items.iter().collect();
        if !items.is_empty() {
            let key = format!("unread-{site:.100}-{started_at_ms}-{place}");
            database.report(fence, &key, &alerting.notices().unread_products(site, &items, result), channel).await?;
        }
    }
    Ok(())
}
