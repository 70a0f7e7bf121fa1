//! The library's interface: those items of the crates below `node-linux` that other programs may use.
//!
//! Every name here is a promise. Other public items of those crates are not, nor are members with `#[doc(hidden)]`.

/// The configuration: a TOML file, environment variables and flags.
pub mod config {
    pub use section::*;
    pub use symphony_config::{ConfigError, Loaded, Role, Secret, Setting, Sources};

    /// The sections of the configuration, with their defaults.
    pub mod section {
        pub use symphony_config::section::{
            Api, Broker, Config, Database, Field, FieldKind, FieldSettings, Ftp, FtpServer, FtpTls, Log, LogFormat,
            Mail, Manager, Member, MemberKind, Node, Retention, RouteMode, Scraper, Shop, Site, SiteSettings, Tls, Web,
        };

        pub use crate::compat::names::config::*;
    }
}

/// Starts the election from the configuration.
pub mod election {
    pub use symphony_cluster::election::ElectionError;

    pub use crate::compat::names::election::*;
}

/// The file of the cluster's keys.
pub mod keys {
    pub use symphony_cluster::keys::{KeyFileError, LiveKeys, RotationStep, generate, load, rotate};

    pub use crate::compat::names::keys::*;
}

/// Role `manager`: delivers items from the queue and files from the FTP server to the leader, and leads users there.
pub mod manager {
    pub use symphony_pipeline::manager::{ManagerError, ManagerRole};

    pub use crate::compat::names::manager::*;
}

/// Role `scraper`: reads sites, publishes new and changed items, and uploads the data of each run.
pub mod scraper {
    pub use symphony_scraper::{
        Progress, ScrapeError, SiteProgress, Totals, Upload, UploadError, progress::terminal, run, run_sites, trace,
    };
}

/// Role `shop`: a demonstration shop to scrape.
pub mod shop {
    pub use symphony_shop::{serve, site};
}

/// Shutdown: the first signal ends the process gracefully, the second one at once.
pub mod shutdown {
    pub use symphony_service::shutdown::Shutdown;
}

/// Role `web`: takes part in the election, and serves the items and files of the shared database.
pub mod web {
    pub use symphony_pipeline::web::{WebState, router, serve};

    /// Raises the fence in the database after a won election, and says who may write.
    pub mod leadership {
        pub use symphony_pipeline::web::leadership::{Leadership, LeadershipHandle, PromotionConfig, start};

        pub use crate::compat::names::leadership::*;
    }
}
