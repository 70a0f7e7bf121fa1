//! Waits for the dependencies of a role while its health endpoints answer.

use std::time::Duration;

use symphony_adapters::{
    backoff::Backoff,
    database::{Database, DatabaseError},
    http::{Health, Listener, operations, serve},
    task,
    tls::Tls,
};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::RunError;
use crate::{
    config,
    election::{self, Prepared, Started, directory::AddressBook},
};

/// Backoff between attempts to open the database.
const RETRY_MIN: Duration = Duration::from_millis(200);
const RETRY_MAX: Duration = Duration::from_secs(5);

/// Opens the database, and retries while it is unavailable. In the meantime, `listener` answers that the role is not
/// ready. Returns none if `shutdown` came first.
pub(super) async fn open_database(
    settings: &config::Database,
    tls: &Tls,
    health: &Health,
    listener: Listener,
    shutdown: &CancellationToken,
) -> Result<Option<(Database, Listener)>, RunError> {
    let dependency = health.dependency("database");
    let open = async {
        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        loop {
            match Database::open_with_tls(settings.url.expose(), tls).await {
                Err(error @ DatabaseError::Unavailable(_)) => {
                    tracing::warn!(%error, "waiting for the database");
                    dependency.down(error.to_string());
                }
                result => return result,
            }
            tokio::time::sleep(backoff.next_wait()).await;
        }
    };
    serve_meanwhile(open, health, listener, shutdown).await
}

/// Starts the election. While the node waits to join, `listener` answers that the role is not ready. Returns none if
/// `shutdown` came first.
pub(super) async fn start_election(
    prepared: Prepared,
    book: &AddressBook,
    api: &config::Api,
    tls: &Tls,
    health: &Health,
    listener: Listener,
    shutdown: &CancellationToken,
) -> Result<Option<(Started, Listener)>, RunError> {
    health.dependency("membership").down("this node has not joined its cluster yet; its log says why");
    let start = Box::pin(election::launch(prepared, book, api, tls));
    if book.node.may_join() {
        serve_meanwhile(start, health, listener, shutdown).await
    } else {
        Ok(Some((start.await?, listener)))
    }
}

/// Serves health and metrics until `work` is done. Returns none if `shutdown` came first.
async fn serve_meanwhile<T, E: Into<RunError>>(
    work: impl Future<Output = Result<T, E>>,
    health: &Health,
    listener: Listener,
    shutdown: &CancellationToken,
) -> Result<Option<(T, Listener)>, RunError> {
    // Both listeners share a socket, so no connection is refused when the role's own server takes over.
    let (listener, preliminary) = listener.split().map_err(RunError::system("share a socket"))?;
    let done = CancellationToken::new();
    let server = serve_operations(preliminary, health, done.clone());
    let result = shutdown.run_until_cancelled(work).await;
    done.cancel();
    finish(server).await?;
    Ok(result.transpose().map_err(Into::into)?.map(|value| (value, listener)))
}

/// Serves health and metrics for a role without an HTTP server of its own.
pub(super) fn serve_operations(
    listener: Listener,
    health: &Health,
    shutdown: CancellationToken,
) -> JoinHandle<std::io::Result<()>> {
    task::spawn(serve(listener, operations(health), shutdown))
}

/// Waits until a server has stopped.
pub(super) async fn finish(server: JoinHandle<std::io::Result<()>>) -> Result<(), RunError> {
    server.await.map_err(|error| RunError::Part(Box::new(error)))?.map_err(RunError::system("serve HTTP"))
}
