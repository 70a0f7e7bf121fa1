//! Role `web`: takes part in the election, and serves the items and files of the shared database.

pub mod leadership;

use axum::Router;
use symphony_adapters::{
    database::Database,
    http::{Bearer, Health, Listener},
};
use symphony_config::Config;
use symphony_web as live;
use tokio_util::sync::CancellationToken;

use self::leadership::LeadershipHandle;
use crate::config;

/// Shared by all requests. Cheap to clone.
#[derive(Clone)]
pub struct WebState {
    /// The shared database.
    pub database: Database,
    /// Who leads, and whether this node may write.
    pub leadership: LeadershipHandle,
    /// Token of requests that change something.
    pub bearer: Bearer,
    /// Reports the dependency `database`.
    pub health: Health,
    /// How long data are kept.
    pub retention: config::Retention,
}

impl From<WebState> for live::WebState {
    fn from(WebState { database, leadership, bearer, health, retention }: WebState) -> Self {
        let mut config = Config { retention: retention.into(), ..Config::default() };
        // Programs that serve the routes by themselves get a mail for every file.
        config.mail.reports = true;
        config.mail.files = symphony_config::FileMails::Each;
        Self::new(config, "", database.into(), leadership.0, bearer, health, symphony_manager::openapi)
    }
}

/// Serves the routes of the web role and those of `others` until `shutdown`. Then it finishes the requests in flight.
pub async fn serve(
    listener: impl Into<Listener>,
    web: WebState,
    others: Router,
    shutdown: CancellationToken,
) -> std::io::Result<()> {
    live::serve([listener.into()], web.into(), others, shutdown).await
}

/// Returns the routes of the web role.
pub fn router(web: WebState) -> Router {
    live::router(web.into())
}
