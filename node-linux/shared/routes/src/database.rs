//! Waits for the database while the health endpoints of the role answer.

use std::time::Duration;

use axum::Router;
use symphony_adapters::{
    backoff::Backoff,
    http::{Health, Listener},
    tls::Tls,
};
use symphony_config::Config;
use symphony_faults::DATABASE;
use symphony_service::listen;
use symphony_store::{DatabaseError, Store};
use tokio_util::sync::CancellationToken;

use crate::{PipelineError, access};

/// Backoff between attempts to open the database.
const RETRY_MIN: Duration = Duration::from_millis(200);
const RETRY_MAX: Duration = Duration::from_secs(5);

/// Opens the database, and retries while it is unavailable. In the meantime, `listener` answers that the role is not
/// ready, and serves `routes` behind the gate. Returns none if `shutdown` came first.
pub async fn open_database(
    config: &Config,
    tls: &Tls,
    health: &Health,
    routes: Router,
    listener: Listener,
    shutdown: &CancellationToken,
) -> Result<Option<(Store, Listener)>, PipelineError> {
    let dependency = health.dependency(DATABASE);
    let open = async {
        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        loop {
            match Store::open(config.database.url.expose(), Some(tls)).await {
                Err(error @ DatabaseError::Unavailable(_)) => {
                    tracing::warn!(%error, "waiting for the database");
                    dependency.down(error.to_string());
                }
                result => return result,
            }
            tokio::time::sleep(backoff.next_wait()).await;
        }
    };

    let routes = access::protect_start(listen::starting_routes(routes, health), config, config.api.bearer()?, health);
    let listener = access::with_host_policy(listener, config);
    let Some((opened, listener)) = listen::serve_meanwhile(open, routes, listener, shutdown).await? else {
        return Ok(None);
    };
    let database = opened?;
    // A web node may now wait for its cluster. The last error of the database would then pass for the cause.
    dependency.up();
    Ok(Some((database, listener)))
}
