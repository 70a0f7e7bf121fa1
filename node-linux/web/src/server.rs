//! HTTP server of a web node: `/v1` for programs, `/app` for people.
//!
//! Every node answers reads. Only the promoted leader accepts writes. The others answer 421 with the leader that they
//! know.

use std::{io, sync::Arc, time::Duration};

use axum::{Router, middleware};
use futures_util::future::try_join_all;
use symphony_pipeline::{access, gauge::as_gauge};
use symphony_protocols::{
    broker::Broker,
    http::{self, Listener},
    task,
};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::{WebState, database_health, definitions, ticks::every};
use crate::{
    api::{self, settings},
    leader::{clock, outbox, price_lists, retention},
    ui::{self, Frames},
};

/// Time between counts of items and files.
const COUNT_EVERY: Duration = Duration::from_secs(5);

/// Serves the routes of the web role and those of `others` until `shutdown`. Then it finishes the requests in flight.
pub async fn serve(
    listeners: impl IntoIterator<Item = Listener>,
    web: WebState,
    own_queue: Option<Arc<dyn Broker>>,
    others: Router,
    shutdown: CancellationToken,
) -> io::Result<()> {
    let dependency = web.health.dependency(database_health::DEPENDENCY);
    let watching = [
        task::spawn(database_health::watch(web.clone(), dependency)),
        task::spawn(count_rows(web.clone())),
        task::spawn(clock::run(web.clone())),
        task::spawn(retention::run(web.clone())),
        task::spawn(retention::summarize(web.clone())),
        task::spawn(definitions::keep_declared(web.clone())),
        task::spawn(definitions::settle(web.clone())),
        task::spawn(price_lists::run(web.clone())),
        task::spawn(outbox::run(web.clone())),
        task::spawn(settings::follow(web.clone())),
    ];
    let routes = router(web.clone(), own_queue)
        .merge(others)
        .layer(middleware::from_fn_with_state(web.clone(), ui::in_own_zone));
    let routes = access::protect(routes, &web.config, web.database.clone(), web.bearer.clone());
    let serve = |listener| http::serve(access::named(listener, &web.config), routes.clone(), shutdown.clone());
    let servers: Vec<_> = listeners.into_iter().map(serve).collect();
    let served = try_join_all(servers).await.map(drop);
    watching.iter().for_each(JoinHandle::abort);
    served
}

/// Returns the routes of the web role. The menu of the pages counts the dead letters of `own_queue`.
pub fn router(web: WebState, own_queue: Option<Arc<dyn Broker>>) -> Router {
    let operations = http::operations(&web.health);
    api::router(&web).merge(ui::routes(Frames { web: web.clone(), own_queue })).with_state(web).merge(operations)
}

/// Counts items and files for the metrics, until dropped.
async fn count_rows(web: WebState) {
    let node = web.leadership.current().me.to_string();
    let items = metrics::gauge!("symphony_items", "node" => node.clone());
    let files = metrics::gauge!("symphony_files", "node" => node);
    let mut ticks = every(COUNT_EVERY);
    loop {
        ticks.tick().await;
        if let Ok(counts) = web.database.counts().await {
            items.set(as_gauge(counts.items));
            files.set(as_gauge(counts.files));
        }
        web.database.rest().await;
    }
}
