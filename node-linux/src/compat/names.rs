//! The names of release 0.0. The module of the same name exports each submodule.

#![allow(deprecated, reason = "these items use each other")]

pub(crate) mod cert {
    use time::OffsetDateTime;

    use crate::cert::Made;

    /// What became of a pair of files.
    #[deprecated(since = "0.2.0", note = "use `Made::new_until`")]
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Outcome {
        /// The files existed before.
        Kept,
        /// They were made, and are valid until this time.
        Made(OffsetDateTime),
    }

    impl Made {
        /// Returns what release 0.0 had in the field `outcome`.
        #[deprecated(since = "0.2.0", note = "use `Made::new_until`")]
        #[must_use]
        pub fn outcome(&self) -> Outcome {
            self.new_until.map_or(Outcome::Kept, Outcome::Made)
        }
    }
}

// Enums are exported under their old names. An alias could warn, but `use` cannot name its variants.
pub(crate) mod config {
    pub use symphony_config::RouteMode as Route;
}

pub(crate) mod keys {
    pub use symphony_cluster::keys::RotationStep as Step;
}

pub(crate) mod leadership {
    pub use symphony_pipeline::compat::leadership::{Candidate, ElectionView};
}

pub(crate) mod election {
    use symphony_adapters::{driver::Driver, http::ClientError, tls::Tls};
    use symphony_cluster::{
        election::{ElectionError, Started, directory::AddressBook, launch, prepare},
        keys::LiveKeys,
    };
    use symphony_config as config;

    /// Starts the election of the section `[node]`, without an HTTP interface.
    #[deprecated(since = "0.2.0", note = "use `symphony_adapters::driver::Driver::start`, or the role `node`")]
    pub async fn start(node: &config::Node) -> Result<(Driver, LiveKeys), ElectionError> {
        let book = AddressBook::new(node, ("http", node.operations.port()), None);
        let tls =
            Tls::new(None).map_err(|error| ElectionError::Join(ClientError::Unavailable(error.to_string()).into()))?;
        let Started { driver, keys, .. } = launch(prepare(node).await?, &book, &config::Api::default(), &tls).await?;
        Ok((driver, keys))
    }
}

/// The FTP server of the role `ftp`.
pub mod ftp {
    use symphony_adapters::ftp_server::{FtpServer, FtpServerError};
    use symphony_config as config;

    /// Opens the server's socket. The server answers from [`FtpServer::serve`] on.
    #[deprecated(since = "0.2.0", note = "use `symphony_adapters::ftp_server::FtpServer::bind`")]
    pub async fn bind(settings: &config::FtpServer) -> Result<FtpServer, FtpServerError> {
        FtpServer::bind(config::ftp_server(settings)).await
    }
}

pub(crate) mod manager {
    use std::sync::Arc;

    use symphony_adapters::{
        broker::Broker,
        database::Database,
        http::{Bearer, Health, Listener},
        smtp::Mailer,
        tls::Tls,
    };
    use symphony_config as config;
    use symphony_pipeline::manager::{ManagerError, ManagerRole};
    use tokio_util::sync::CancellationToken;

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
}
