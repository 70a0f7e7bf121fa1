//! Checks broker and database for the readiness, and measures the queue.

use std::{sync::Arc, time::Duration};

use metrics::gauge;
use symphony_adapters::{broker::Broker, finding::Flaw, http::Dependency};
use symphony_routes::gauge::as_gauge;
use symphony_store::Store;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use super::dead_letters::LetterStore;

/// Time between checks.
const EVERY: Duration = Duration::from_secs(1);
/// Longest check.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Time between measurements of the queue.
const MEASURE_EVERY: Duration = Duration::from_secs(5);

/// The broker and the database, each with its entry in the health report.
pub(crate) struct Dependencies {
    pub(crate) broker: Arc<dyn Broker>,
    pub(crate) broker_health: Dependency,
    pub(crate) database: Store,
    pub(crate) database_health: Dependency,
}

/// Checks `broker` and `database` until `shutdown`.
pub(crate) async fn run(
    Dependencies { broker, broker_health, database, database_health }: Dependencies,
    letters: LetterStore,
    shutdown: CancellationToken,
) {
    let ask = async {
        loop {
            match broker.health() {
                Ok(()) => broker_health.up(),
                Err(error) => broker_health.down(error.to_string()),
            }
            match timeout(TIMEOUT, database.ping()).await {
                Ok(Ok(())) => database_health.up(),
                Ok(Err(error)) => database_health.down(error.to_string()),
                Err(_) => database_health.down("no answer in time"),
            }
            sleep(EVERY).await;
            database.rest().await;
        }
    };
    tokio::select! {
        () = shutdown.cancelled() => {}
        () = ask => {}
        () = measure(&letters) => {}
    }
}

/// Reports why the messages of publishers do not reach the queue, until `shutdown`. The manager stays ready meanwhile.
pub(crate) async fn probe_queue(
    broker: Arc<dyn Broker>,
    found: watch::Sender<Option<Flaw>>,
    shutdown: CancellationToken,
) {
    match broker.server() {
        Some(server) => _ = shutdown.run_until_cancelled(server.probe(&found)).await,
        None => shutdown.cancelled().await,
    }
}

/// Measures the length of the queue until dropped. While the broker is unavailable, the values stay.
async fn measure(letters: &LetterStore) {
    loop {
        match timeout(TIMEOUT, letters.depth()).await {
            Ok(Ok((ready, dead))) => {
                gauge!("symphony_queue_messages").set(as_gauge(ready));
                if let Some(dead) = dead {
                    gauge!("symphony_dead_letters").set(as_gauge(dead));
                }
            }
            Ok(Err(error)) => tracing::debug!(%error, "cannot measure the queue"),
            Err(_) => tracing::debug!("cannot measure the queue: the broker does not answer"),
        }
        sleep(MEASURE_EVERY).await;
    }
}
