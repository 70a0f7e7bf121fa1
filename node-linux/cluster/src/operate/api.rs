//! `/v1/cluster` for operators, and `/v1/node` for the other members.

use axum::{
    Json, Router,
    extract::{Path, Query, Request, State},
    http::{HeaderValue, StatusCode, header},
    middleware::{self, Next},
    response::Response,
    routing::{get, post},
};
use serde::Deserialize;
use symphony_adapters::{
    driver::TenureReport,
    http::{Bearer, Problem, require_token},
};
use symphony_service::{format::request::JsonBody, openapi::Operation};

use super::{Cluster, ClusterReport, History, NodeRecording, Pause, Switchover, conflict, report::NodeReport};

#[derive(Deserialize)]
struct Parameters {
    /// The node for which another member means the request. Such a request is not passed on again.
    node: Option<u16>,
    /// The successor of a switchover.
    to: Option<u16>,
    /// Pause even the last node that can lead.
    #[serde(default)]
    force: bool,
}

type Answer<T> = Result<Json<T>, Problem>;

impl Cluster {
    /// Returns the routes. Without a token, a node only reports.
    pub(crate) fn routes(&self, bearer: Option<Bearer>) -> Router {
        let protected = Router::new()
            .route("/v1/cluster/switchover", post(switchover))
            .route("/v1/cluster/nodes/{id}/pause", post(pause))
            .route("/v1/cluster/nodes/{id}/resume", post(resume))
            .route("/v1/cluster/nodes/{id}/recording", get(recording))
            .route("/v1/node/history", post(learn));
        let protected = match bearer {
            Some(bearer) => require_token(protected, bearer),
            None => protected.route_layer(middleware::from_fn(refuse)),
        };
        Router::new()
            .route("/v1/cluster", get(async |State(cluster): State<Self>| cluster.report().await.map(Json)))
            .route("/v1/cluster/history", get(async |State(cluster): State<Self>| cluster.history().await.map(Json)))
            .route("/v1/node", get(async |State(cluster): State<Self>| cluster.own_report().await.map(Json)))
            .route("/v1/node/history", get(async |State(cluster): State<Self>| cluster.tenures().await.map(Json)))
            .merge(protected)
            .route_layer(middleware::from_fn_with_state(self.id, check_receiver))
            .with_state(self.clone())
    }
}

/// Refuses a request that is meant for another member, whose URL may be only a guess.
async fn check_receiver(
    State(id): State<u16>,
    Query(parameters): Query<Parameters>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if let Some(meant) = parameters.node.filter(|meant| *meant != id) {
        return Err(conflict(format!("the URL of node {meant} leads to node {id}; set its `url` in node.members")));
    }
    let mut response = next.run(request).await;
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

async fn refuse(_: Request, _: Next) -> Problem {
    Problem::new(StatusCode::FORBIDDEN).with_detail("this node has no api.token; give all nodes the same one")
}

async fn switchover(State(cluster): State<Cluster>, Query(parameters): Query<Parameters>) -> Answer<Switchover> {
    match parameters.node {
        Some(_) => cluster.hand_over(parameters.to).await.map(Json),
        None => cluster.switchover(parameters.to).await.map(Json),
    }
}

async fn pause(
    State(cluster): State<Cluster>,
    Path(id): Path<u16>,
    Query(parameters): Query<Parameters>,
) -> Answer<Pause> {
    if !parameters.force && parameters.node.is_none() {
        cluster.check_that_another_can_lead(id).await?;
    }
    cluster.set_paused(id, true).await.map(Json)
}

async fn resume(State(cluster): State<Cluster>, Path(id): Path<u16>) -> Answer<Pause> {
    cluster.set_paused(id, false).await.map(Json)
}

async fn recording(State(cluster): State<Cluster>, Path(id): Path<u16>) -> Answer<NodeRecording> {
    cluster.recording(id).await.map(Json)
}

async fn learn(State(cluster): State<Cluster>, JsonBody(tenures): JsonBody<Vec<TenureReport>>) -> Json<()> {
    cluster.learn(tenures);
    Json(())
}

/// Describes the routes for OpenAPI.
pub fn describe() -> Vec<Operation> {
    let refusable =
        |operation: Operation| operation.fails(409, "The cluster refuses it, for the reason in the response.");
    let of_node = |operation| refusable(operation).segment::<u16>("id", "Id of the node.");
    vec![
        Operation::get::<ClusterReport>("/v1/cluster", "Report on the leader and all members"),
        Operation::get::<History>("/v1/cluster/history", "List the changes of leadership"),
        refusable(Operation::change::<Switchover>("post", "/v1/cluster/switchover", "Move the leadership"))
            .parameter::<u16>("query", "to", "Id of the next leader. By default, the best peer.")
            .fails(404, "There is no such node."),
        of_node(Operation::change::<Pause>("post", "/v1/cluster/nodes/{id}/pause", "Keep a node from leading"))
            .parameter::<bool>("query", "force", "Pause even the last node that can lead."),
        of_node(Operation::change::<Pause>("post", "/v1/cluster/nodes/{id}/resume", "Let a node lead again")),
        of_node(Operation::get::<NodeRecording>("/v1/cluster/nodes/{id}/recording", "Get a node's latest inputs"))
            .needs_token(),
        Operation::get::<NodeReport>("/v1/node", "Between members: report on this node"),
        Operation::get::<Vec<TenureReport>>("/v1/node/history", "Between members: list the known tenures"),
        Operation::new("post", "/v1/node/history", "Between members: announce tenures")
            .needs_token()
            .takes::<Vec<TenureReport>>()
            .returns_media("application/json"),
    ]
}
