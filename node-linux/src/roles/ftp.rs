//! Role `ftp`: the FTP server between scraper and manager.

use symphony_adapters::{ftp_server::FtpServer, http::Health};
use tokio_util::sync::CancellationToken;

use super::{
    RunError,
    dependencies::{finish, serve_operations},
    listen_with,
};
use crate::config::{self, Config};

pub(super) async fn run(config: Config, shutdown: CancellationToken) -> Result<(), RunError> {
    let tls = config.tls.load()?;
    let listener = listen_with(config.ftp_server.operations, &config, &tls).await?;
    let health = Health::new();
    let server = FtpServer::bind(config::ftp_server(&config.ftp_server)).await?.with_identity(tls.identity().cloned());
    let operations = serve_operations(listener, &health, shutdown.clone());
    server.serve(shutdown).await;
    finish(operations).await
}
