//! HTTP server of a web node: `/v1` for programs, `/app` for people.
//!
//! Every node answers reads. Only the promoted leader accepts writes. The others answer 421 with the leader that they
//! know.

use std::io;

use axum::{Router, middleware};
use futures_util::future::try_join_all;
use symphony_adapters::{
    http::{self, Listener},
    task,
};
use symphony_faults::DATABASE;
use symphony_routes::access;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::WebState;
use crate::{
    api,
    background::{config_sync, database_health, general_settings, row_counts},
    leader::{clock, definitions, erasure, lists, migration, muted_limits, outbox, retention, search_index},
    ui::{self, Frames},
};

/// Serves the routes of the web role and those of `others` until `shutdown`. Then it finishes the requests in flight.
pub async fn serve(
    listeners: impl IntoIterator<Item = Listener>,
    web: WebState,
    others: Router,
    shutdown: CancellationToken,
) -> io::Result<()> {
    let dependency = web.health.dependency(DATABASE);
    let tasks = [
        task::spawn(database_health::watch(web.clone(), dependency)),
        task::spawn(row_counts::run(web.clone())),
        task::spawn(clock::run(web.clone())),
        task::spawn(retention::run(web.clone())),
        task::spawn(erasure::run(web.clone())),
        task::spawn(migration::run(web.clone())),
        task::spawn(search_index::run(web.clone())),
        task::spawn(config_sync::run(web.clone())),
        task::spawn(definitions::run(web.clone())),
        task::spawn(lists::run(web.clone())),
        task::spawn(muted_limits::run(web.clone())),
        task::spawn(outbox::run(web.clone())),
        task::spawn(run_application(web.clone())),
        task::spawn(general_settings::run(web.clone())),
    ];
    let routes = router(web.clone()).merge(others).layer(middleware::from_fn_with_state(web.clone(), ui::in_own_zone));
    let routes = access::protect(routes, &web.config, web.database.clone(), web.bearer.clone(), &web.health);
    let serve =
        |listener| http::serve(access::with_host_policy(listener, &web.config), routes.clone(), shutdown.clone());
    let servers: Vec<_> = listeners.into_iter().map(serve).collect();
    let served = try_join_all(servers).await.map(drop);
    tasks.iter().for_each(JoinHandle::abort);
    served
}

/// Returns the routes of the web role.
pub fn router(web: WebState) -> Router {
    let operations = http::operations(&web.health);
    api::router(&web).merge(ui::routes(Frames { web: web.clone() })).with_state(web).merge(operations)
}

async fn run_application(web: WebState) {
    web.application.run(&web).await;
}
