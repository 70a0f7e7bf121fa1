//! `/v1/comparison` and `/v1/matches`: who has each product cheapest, who competes, and which items are one product.
//!
//! Managers pass these on to the leader, so that only one process holds the offers in memory.

use axum::{
    Json,
    extract::{Path, Query, State},
    http::{HeaderMap, StatusCode},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_prices_model::{
    comparison::{Comparison, ComparisonSelection},
    sources::{ListedSource, SourceRole},
};
use symphony_prices_store::{MatchChoice, Prices as _};
use symphony_routes::{export, paging::link_to_next, problem::read_failed};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use symphony_web::{
    WebState,
    api::{authority, failure},
};

use super::comparison_export::ComparisonExport;

/// The path of the shops and feeds.
pub(crate) const SOURCES_PATH: &str = "/v1/comparison/sources";

/// A selection and a page of it.
pub(crate) struct ComparisonQuery {
    pub(crate) selection: ComparisonSelection,
    pub(crate) cursor: Option<String>,
    pub(crate) limit: Option<u32>,
}

/// What an item matches.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct MatchRequest {
    /// Id of an item that is the same product. Null separates the item from all its matches.
    #[schemars(required, extend("type" = ["string", "null"]))]
    #[serde(deserialize_with = "Option::deserialize")]
    pub(crate) with: Option<String>,
}

/// The role of a shop or feed.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct RoleRequest {
    /// Only a competitor undercuts.
    pub(crate) role: SourceRole,
}

/// The shops and feeds that have items.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct SourceList {
    /// All of them, by name.
    pub(crate) rows: Vec<ListedSource>,
}

impl ComparisonQuery {
    /// Reads the parameters of a query. The error is the reason in words.
    pub(crate) fn new(parameters: &[(String, String)]) -> Result<Self, String> {
        let one = |name: &str| parameters.iter().find(|(own, _)| own == name).map(|(_, value)| value);
        let others = parameters.iter().filter(|(name, _)| name != "cursor" && name != "limit");
        let selection = ComparisonSelection::from_parameters(others.map(|(name, value)| (&**name, &**value)))?;
        let limit = one("limit").map(|limit| limit.parse()).transpose().map_err(|_| "limit must be a number")?;
        Ok(Self { selection, cursor: one("cursor").filter(|cursor| !cursor.is_empty()).cloned(), limit })
    }
}

pub(crate) fn routes() -> Routes<WebState> {
    let change = |method, summary| {
        let operation = Operation::new(method, "/v1/matches/{item}", summary).needs_token().responds(204, "Success.");
        operation.segment::<String>("item", "Id of the item.").fails(421, "This node does not lead.")
    };
    let change_role = |method, summary| {
        Operation::new(method, &format!("{SOURCES_PATH}/{{name}}"), summary)
            .needs_token()
            .responds(204, "Success.")
            .segment::<String>("name", "Host of the shop without `www.`, or name of the feed.")
            .fails(421, "This node does not lead.")
    };

    Routes::new()
        .route(
            Operation::get::<Comparison>("/v1/comparison", "Compare the prices of sources for each product")
                .query::<ComparisonSelection>()
                .parameter::<String>("query", "cursor", "`next` of the previous page.")
                .parameter::<u32>("query", "limit", "Rows on a page, 1 to 200. The default is 50.")
                .bounded("limit", 1..=200),
            compare,
        )
        .route(
            change(HttpMethod::Put, "Join an item with another, or separate it from its match").takes::<MatchRequest>(),
            set_match,
        )
        .route(change(HttpMethod::Delete, "Match an item by its GTIN or part number again"), remove_match)
        .route(Operation::get::<SourceList>(SOURCES_PATH, "List the shops and feeds with their roles"), list_sources)
        .route(change_role(HttpMethod::Put, "Choose the role of a shop or feed").takes::<RoleRequest>(), set_role)
        .route(change_role(HttpMethod::Delete, "Forget the role of a shop or feed"), remove_role)
        .merge(export::route::<ComparisonExport, _>("/v1"))
}

async fn compare(
    State(web): State<WebState>,
    Query(parameters): Query<Vec<(String, String)>>,
) -> Result<(HeaderMap, Json<Comparison>), Problem> {
    let ComparisonQuery { selection, cursor, limit } =
        ComparisonQuery::new(&parameters).map_err(Problem::bad_request)?;
    let page = Box::pin(web.database.prices().compare(selection, cursor.as_deref(), limit)).await;
    let page = page.map_err(|error| read_failed(&error))?;
    let headers = link_to_next("/v1/comparison", page.next.as_deref(), |link| {
        link.extend_pairs(parameters.iter().filter(|(name, _)| name != "cursor"));
    });
    Ok((headers, Json(page)))
}

async fn list_sources(State(web): State<WebState>) -> Result<Json<SourceList>, Problem> {
    Ok(Json(SourceList { rows: sources(&web).await? }))
}

async fn set_role(
    State(web): State<WebState>,
    Path(name): Path<String>,
    JsonBody(keys): JsonBody<Map<String, Value>>,
) -> Result<StatusCode, Problem> {
    let RoleRequest { role } =
        RoleRequest::deserialize(keys).map_err(|error| Problem::unprocessable(error.to_string()))?;
    choose_role(&web, &name, Some(role)).await
}

async fn remove_role(State(web): State<WebState>, Path(name): Path<String>) -> Result<StatusCode, Problem> {
    choose_role(&web, &name, None).await
}

async fn choose_role(web: &WebState, name: &str, role: Option<SourceRole>) -> Result<StatusCode, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    if sources(web).await?.iter().all(|source| source.name != name) {
        return Err(Problem::not_found("no shop or feed of this name has items"));
    }
    let written = Box::pin(web.database.prices().choose_role(&fence, name, role)).await;
    written.map(|()| StatusCode::NO_CONTENT).map_err(|error| failure::write_failed(web, &fence, &error))
}

async fn sources(web: &WebState) -> Result<Vec<ListedSource>, Problem> {
    let sources = Box::pin(web.database.prices().all_sources()).await.map_err(|error| read_failed(&error))?;
    Ok(sources.list())
}

async fn set_match(
    State(web): State<WebState>,
    Path(item): Path<String>,
    JsonBody(keys): JsonBody<Map<String, Value>>,
) -> Result<StatusCode, Problem> {
    let MatchRequest { with } =
        MatchRequest::deserialize(keys).map_err(|error| Problem::unprocessable(error.to_string()))?;
    if with.as_ref() == Some(&item) {
        return Err(Mistake::new("with", "this is the item itself; name another").into());
    }
    choose(&web, &item, with.as_deref().map_or(MatchChoice::Apart, MatchChoice::With)).await
}

async fn remove_match(State(web): State<WebState>, Path(item): Path<String>) -> Result<StatusCode, Problem> {
    choose(&web, &item, MatchChoice::ByNumbers).await
}

async fn choose(web: &WebState, item: &str, choice: MatchChoice<'_>) -> Result<StatusCode, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    match Box::pin(web.database.prices().choose_match(&fence, item, choice)).await {
        Ok(true) => Ok(StatusCode::NO_CONTENT),
        Ok(false) => Err(Problem::not_found("there is no item of this id")),
        Err(error) => Err(failure::write_failed(web, &fence, &error)),
    }
}
