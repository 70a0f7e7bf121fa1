//! The routes that the forms of the pages call, beside those of sites, feeds and rules. All need the token.

use axum::Router;
use symphony_service::openapi::Operation;

use super::{channels, imports, previews, settings, uploads};
use crate::WebState;

/// The paths that a manager passes on to the leader.
pub(crate) const PATHS: [&str; 11] = [
    "/v1/imports",
    "/v1/imports/file",
    "/v1/uploads",
    "/v1/previews/list",
    "/v1/previews/rule",
    "/v1/settings/{name}",
    "/v1/channels",
    "/v1/channels/{name}",
    "/v1/tokens",
    "/v1/tokens/{name}",
    "/v1/password",
];

pub(crate) fn routes() -> Router<WebState> {
    imports::routes()
        .merge(uploads::routes())
        .merge(previews::routes())
        .merge(settings::routes())
        .merge(channels::routes())
}

/// Describes the routes for OpenAPI, with those that a web node passes on to a manager.
pub(crate) fn describe() -> Vec<Operation> {
    let groups = [
        imports::describe(),
        uploads::describe(),
        symphony_pipeline::previews::describe(),
        previews::describe(),
        settings::describe(),
        channels::describe(),
    ];
    groups.into_iter().flatten().map(|operation| operation.fails(421, "This node does not lead.")).collect()
}
