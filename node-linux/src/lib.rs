//! Runs the program `symphony`, or one of its roles inside another program.
//!
//! Every name here is a promise. This library owns the structs and signatures of all releases, and converts them for the
//! crates below it, which promise nothing. So the structs never grow: later settings are read by the program alone.

pub mod cert;
pub mod config;
pub mod manager;
mod run_error;
pub mod scraper;
pub mod web;

/// Runs the program: reads the command line and the configuration, and runs the command or role.
///
/// The exit code is 0 after success, 1 after a failure, 2 for an invalid command line and 78 for an invalid
/// configuration. A second signal ends the process at once, with 128 and the number of the signal.
#[must_use]
pub fn main() -> std::process::ExitCode {
    symphony_program::main(env!("SYMPHONY_VERSION"))
}

/// Starts the election from the configuration.
pub mod election {
    use symphony_adapters::{driver::Driver, http::ClientError, tls::Tls};
    pub use symphony_cluster::election::ElectionError;
    use symphony_cluster::election::{Started, directory::AddressBook, launch, prepare};

    use crate::{config, keys::LiveKeys};

    /// Starts the election of the section `[node]`, without an HTTP interface.
    #[deprecated(since = "0.2.0", note = "use `symphony_adapters::driver::Driver::start`, or the role `node`")]
    pub async fn start(node: &config::Node) -> Result<(Driver, LiveKeys), ElectionError> {
        let node = &symphony_config::Node::from(node.clone());
        let book = AddressBook::new(node, "http", node.operations.port(), None);
        let tls =
            Tls::new(None).map_err(|error| ElectionError::Join(ClientError::Unavailable(error.to_string()).into()))?;
        let Started { driver, keys, .. } = launch(prepare(node).await?, &book, &Default::default(), &tls).await?;
        Ok((driver, keys))
    }
}

/// The FTP server of the role `ftp`.
pub mod ftp {
    use symphony_adapters::ftp_server::{FtpServer, FtpServerError};

    use crate::config;

    /// Opens the server's socket. The server answers from [`FtpServer::serve`] on.
    #[deprecated(since = "0.2.0", note = "use `symphony_adapters::ftp_server::FtpServer::bind`")]
    pub async fn bind(settings: &config::FtpServer) -> Result<FtpServer, FtpServerError> {
        FtpServer::bind(symphony_config::ftp_server(&settings.clone().into())).await
    }
}

/// The file of the cluster's keys.
pub mod keys {
    // `Step` is the name of release 0.0. An alias could warn, but `use` cannot name its variants.
    pub use symphony_cluster::keys::{
        KeyFileError, LiveKeys, RotationStep, RotationStep as Step, generate, load, rotate,
    };
}

/// The log: `tracing` events on standard error, as text or JSON.
pub mod logging {
    pub use symphony_program::logging::LoggingError;

    /// Starts the log. Text is coloured on a terminal, unless `NO_COLOR` is set. As JSON, each event is an object on one
    /// line, panics included.
    pub fn init(log: &crate::config::Log) -> Result<(), LoggingError> {
        symphony_program::logging::init_blocking(&log.clone().into())
    }
}

/// The roles, under the paths of release 0.1.
pub mod roles {
    #[expect(deprecated, reason = "programs of earlier releases name it")]
    pub use crate::run_error::RunError;
    pub use crate::{manager, scraper, shop, web};
}

/// Role `shop`: a demonstration shop to scrape.
pub mod shop {
    use symphony_adapters::http::Listener;
    use tokio_util::sync::CancellationToken;

    use crate::config;

    /// Serves the shop, its health and its metrics until `shutdown`.
    pub async fn serve(
        listener: impl Into<Listener>,
        settings: config::Shop,
        shutdown: CancellationToken,
    ) -> std::io::Result<()> {
        symphony_shop::serve(listener, settings.into(), shutdown).await
    }

    /// Returns the scraper's configuration for the shop at `url`.
    #[must_use]
    pub fn site(url: &str) -> config::Site {
        config::Site::part_of(symphony_shop::site(url))
    }
}

/// Shutdown: the first signal ends the process gracefully, the second one at once.
pub mod shutdown {
    pub use symphony_service::shutdown::Shutdown;
}
