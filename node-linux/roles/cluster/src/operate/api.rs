//! `/v1/cluster` for operators, and `/v1/node` for the other members.

use axum::{
    Json, Router,
    extract::{Path, Query, Request, State},
    http::{HeaderValue, StatusCode, header},
    middleware::{self, Next},
    response::Response,
};
use serde::Deserialize;
use symphony_adapters::{
    driver::TenureReport,
    http::{Bearer, Problem, require_token},
};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};

use super::{Cluster, ClusterReport, History, NodeRecording, Pause, Switchover, conflict, report::NodeReport};
use crate::job::JobEvent;

#[derive(Deserialize)]
struct Parameters {
    /// The node for which another member means the request. Such a request is not passed on again.
    node: Option<u16>,
    /// The successor of a switchover.
    to: Option<u16>,
    /// The old leader and its term, to go on waiting for a switchover.
    from: Option<u16>,
    term: Option<u64>,
    /// An operator has chosen the called node.
    #[serde(default)]
    repaired: bool,
    /// Pause even the last node that can lead.
    #[serde(default)]
    force: bool,
}

type JsonResult<T> = Result<Json<T>, Problem>;

impl Cluster {
    /// Returns the routes. Without a token, a node only reports.
    pub(crate) fn router(&self, bearer: Option<Bearer>) -> Router {
        let protected = protected_routes().into_router();
        let protected = match bearer {
            Some(bearer) => require_token(protected, bearer),
            None => protected.route_layer(middleware::from_fn(refuse)),
        };
        public_routes()
            .into_router()
            .merge(protected)
            .route_layer(middleware::from_fn_with_state(self.id, check_receiver))
            .with_state(self.clone())
    }
}

/// Returns the operations of `/v1/cluster` and `/v1/node`.
pub fn operations() -> Vec<Operation> {
    public_routes().merge(protected_routes()).into_operations()
}

fn public_routes() -> Routes<Cluster> {
    let report = async |State(cluster): State<Cluster>| cluster.report().await.map(Json);
    let history = async |State(cluster): State<Cluster>| cluster.history().await.map(Json);
    let own_report = async |State(cluster): State<Cluster>| cluster.own_report().await.map(Json);
    let tenures = async |State(cluster): State<Cluster>| cluster.tenures().await.map(Json);
    let events = async |State(cluster): State<Cluster>| Json(cluster.own_events());

    Routes::new()
        .route(Operation::get::<ClusterReport>("/v1/cluster", "Report on the leader and all members"), report)
        .route(Operation::get::<History>("/v1/cluster/history", "List the changes of leadership"), history)
        .route(Operation::get::<NodeReport>("/v1/node", "Between members: report on this node"), own_report)
        .route(
            Operation::get::<Vec<TenureReport>>("/v1/node/history", "Between members: list the known tenures"),
            tenures,
        )
        .route(
            Operation::get::<Vec<JobEvent>>("/v1/node/events", "Between members: list the events of program and check"),
            events,
        )
}

/// Returns the routes that need the API token.
fn protected_routes() -> Routes<Cluster> {
    let refusal = "The cluster refuses it, for the reason in the response. If it is still in progress, `resume` has the \
                   path to wait at.";
    let refusable = |operation: Operation| operation.fails(409, refusal);
    let for_node = |operation| refusable(operation).segment::<u16>("id", "Id of the node.");

    Routes::new()
        .route(
            refusable(Operation::change::<Switchover>(
                HttpMethod::Post,
                "/v1/cluster/switchover",
                "Move the leadership",
            ))
            .parameter::<u16>("query", "to", "Id of the next leader. By default, the best peer.")
            .parameter::<u16>("query", "from", "With `term`: only wait for the switchover that this node has begun.")
            .parameter::<u64>("query", "term", "The term in which that switchover began.")
            .fails(404, "There is no such node."),
            switchover,
        )
        .route(
            for_node(Operation::change::<Pause>(
                HttpMethod::Post,
                "/v1/cluster/nodes/{id}/pause",
                "Keep a node from leading",
            ))
            .parameter::<bool>("query", "force", "Pause even the last node that can lead."),
            pause,
        )
        .route(
            for_node(Operation::change::<Pause>(
                HttpMethod::Post,
                "/v1/cluster/nodes/{id}/resume",
                "Let a node lead again",
            )),
            resume,
        )
        .route(
            for_node(Operation::get::<NodeRecording>("/v1/cluster/nodes/{id}/recording", "Get a node's latest inputs"))
                .needs_token(),
            recording,
        )
        .route(
            Operation::new(
                HttpMethod::Post,
                "/v1/node/call",
                "Between members: ask a reluctant node to be ready to lead",
            )
            .needs_token()
            .parameter::<bool>("query", "repaired", "Also forget the failures of its program.")
            .returns_media("application/json"),
            call,
        )
        .route(
            Operation::new(HttpMethod::Post, "/v1/node/history", "Between members: announce tenures")
                .needs_token()
                .takes::<Vec<TenureReport>>()
                .returns_media("application/json"),
            learn,
        )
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

async fn switchover(State(cluster): State<Cluster>, Query(parameters): Query<Parameters>) -> JsonResult<Switchover> {
    let Parameters { node, to, from, term, .. } = parameters;
    match (node, from.zip(term)) {
        (Some(_), _) => cluster.hand_over(to, term).await.map(Json),
        (None, Some((from, term))) => cluster.hand_over_at(from, to, Some(term)).await.map(Json),
        (None, None) => cluster.switchover(to).await.map(Json),
    }
}

async fn call(State(cluster): State<Cluster>, Query(parameters): Query<Parameters>) -> Json<()> {
    cluster.accept_call(parameters.repaired);
    Json(())
}

async fn pause(
    State(cluster): State<Cluster>,
    Path(id): Path<u16>,
    Query(parameters): Query<Parameters>,
) -> JsonResult<Pause> {
    if !parameters.force && parameters.node.is_none() {
        cluster.check_that_another_can_lead(id).await?;
    }
    cluster.set_paused(id, true).await.map(Json)
}

async fn resume(State(cluster): State<Cluster>, Path(id): Path<u16>) -> JsonResult<Pause> {
    cluster.set_paused(id, false).await.map(Json)
}

async fn recording(State(cluster): State<Cluster>, Path(id): Path<u16>) -> JsonResult<NodeRecording> {
    cluster.recording(id).await.map(Json)
}

async fn learn(State(cluster): State<Cluster>, JsonBody(tenures): JsonBody<Vec<TenureReport>>) -> Json<()> {
    cluster.learn(tenures);
    Json(())
}
