//! Role `manager`: delivers items from the queue and files from the FTP server to the leader, and leads users there.

#![allow(deprecated, reason = "these items use each other")]

use std::sync::Arc;

use symphony_adapters::{
    broker::Broker,
    database::Database,
    http::{Bearer, Health, Listener},
    smtp::Mailer,
    tls::Tls,
};
use symphony_config::Config;
pub use symphony_routes::ManagerError;
use tokio_util::sync::CancellationToken;

use crate::config;

/// The manager and its dependencies. It does not close the broker and the database, because others may use them.
pub struct ManagerRole {
    /// Section `[manager]`.
    pub settings: config::Manager,
    /// FTP server to fetch files from, if any.
    pub ftp: Option<config::Ftp>,
    /// Message queue.
    pub broker: Arc<dyn Broker>,
    /// Database with the fence, the ledger of files and the outbox of mails.
    pub database: Database,
    /// Sends the mails. Without one, they stay in the outbox.
    pub mailer: Option<Mailer>,
    /// Token of requests that change something.
    pub bearer: Bearer,
    /// Certificates.
    pub tls: Tls,
    /// Reports the dependencies `broker`, `database` and `leader`, and the side tasks `ftp` and `mail`.
    pub health: Health,
    /// How long files, dead letters and mails are kept.
    pub retention: config::Retention,
}

impl ManagerRole {
    /// Runs until `shutdown`. Then it finishes the deliveries in flight within ten seconds, and returns the rest to the
    /// queue. An unavailable dependency is not an error.
    pub async fn run(self, listener: impl Into<Listener>, shutdown: CancellationToken) -> Result<(), ManagerError> {
        let Self { settings, ftp, broker, database, mailer, bearer, tls, health, retention } = self;
        let fetches_files = ftp.is_some();
        let ftp = ftp.unwrap_or_default().into();
        let config = Config { manager: settings.into(), ftp, retention: retention.into(), ..Config::default() };
        let role = symphony_manager::ManagerRole {
            config,
            fetches_files,
            fetchers: None,
            leader_api: symphony_web::leader_api,
            broker,
            database: database.into(),
            mailer,
            bearer,
            tls,
            health,
            fault_mails: tokio::sync::broadcast::Sender::new(1),
        };
        role.run(listener.into(), shutdown).await
    }
}

/// A manager that deletes nothing, and its dependencies.
#[deprecated(since = "0.2.0", note = "use `ManagerRole`")]
pub struct Manager {
    /// Section `[manager]`.
    pub settings: config::Manager,
    /// FTP server to fetch files from, if any.
    pub ftp: Option<config::Ftp>,
    /// Message queue.
    pub broker: Arc<dyn Broker>,
    /// Database with the fence, the ledger of files and the outbox of mails.
    pub database: Database,
    /// Sends the mails. Without one, they stay in the outbox.
    pub mailer: Option<Mailer>,
    /// Token of requests that change something.
    pub bearer: Bearer,
    /// Certificates.
    pub tls: Tls,
    /// Reports the dependencies.
    pub health: Health,
}

impl Manager {
    /// Runs until `shutdown`: see [`ManagerRole::run`].
    pub async fn run(self, listener: impl Into<Listener>, shutdown: CancellationToken) -> Result<(), ManagerError> {
        let Self { settings, ftp, broker, database, mailer, bearer, tls, health } = self;
        let retention = config::Retention { ftp: None, files: None, files_size: None, history: None, dead: None };
        let role = ManagerRole { settings, ftp, broker, database, mailer, bearer, tls, health, retention };
        role.run(listener, shutdown).await
    }
}
