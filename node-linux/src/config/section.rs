//! The sections of the configuration, with their defaults. `symphony config example` describes each key.

use std::{collections::BTreeSet, net::SocketAddr, path::PathBuf, time::Duration};

use serde::{Deserialize, Serialize};
use symphony_adapters::{
    database,
    http::{Bearer, BearerError},
    tls::{self, TlsError},
};
use symphony_config as live;
use symphony_config::{Secret, duration, limit};
// `Route` is the name of release 0.0. An alias could warn, but `use` cannot name its variants.
pub use symphony_config::{
    Field as FieldSettings, FieldKind, FtpTls, LogFormat, MemberKind, RouteMode, RouteMode as Route,
    Site as SiteSettings,
};

pub use super::site::{Field, Site};

macro_rules! convert {
    ($value:expr) => {
        $value.into()
    };
    ($value:expr, $function:path) => {
        $function($value)
    };
}

/// Defines structs with some fields of live sections, and the conversions in both directions. All defaults are those of
/// the live section. A field is converted by `into`, or by the two functions after `as`.
macro_rules! frozen {
    ($($(#[$attribute:meta])* $name:ident($live:ty) {
        $($(#[$serde:meta])* $field:ident: $kind:ty $(as ($freeze:path, $thaw:path))?,)*
    })*) => {$(
        $(#[$attribute])*
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub struct $name {
            $(#[doc = concat!("The key `", stringify!($field), "`.")] $(#[$serde])* pub $field: $kind,)*
        }

        impl Default for $name {
            fn default() -> Self {
                <$live>::default().into()
            }
        }

        impl From<$live> for $name {
            fn from(section: $live) -> Self {
                Self { $($field: convert!(section.$field $(, $freeze)?),)* }
            }
        }

        impl From<$name> for $live {
            #[allow(clippy::needless_update, reason = "the live section may get more fields")]
            fn from(section: $name) -> Self {
                Self { $($field: convert!(section.$field $(, $thaw)?),)* ..Self::default() }
            }
        }
    )*};
}

frozen! {
    /// The configuration. All sections and keys are optional.
    Config(live::Config) {
        node: Node, broker: Broker, database: Database, api: Api, web: Web, manager: Manager, ftp: Ftp,
        ftp_server: FtpServer, mail: Mail, retention: Retention, scraper: Scraper, shop: Shop, tls: Tls, log: Log,
    }
    /// Election.
    Node(live::Node) {
        id: u16, cluster: String, listen: SocketAddr, state: PathBuf, keys: PathBuf,
        members: Vec<Member> as (each, each),
        join: Option<String>, address: Option<String>,
        #[serde(with = "duration")] heartbeat: Duration,
        #[serde(with = "duration")] election_timeout_min: Duration,
        #[serde(with = "duration")] election_timeout_max: Duration,
        hook: Option<PathBuf>, operations: SocketAddr,
    }
    /// Message queue.
    Broker(live::Broker) { url: Secret, queue: String, }
    /// Shared database.
    Database(live::Database) { url: Secret, }
    /// HTTP API.
    Api(live::Api) { token: Secret, hosts: Vec<String>, }
    /// Web role.
    Web(live::Web) { listen: SocketAddr, url: Option<String>, managers: Vec<String>, }
    /// Manager role.
    Manager(live::Manager) {
        listen: SocketAddr, web: Vec<String>, scrapers: Vec<String>, route: RouteMode, prefetch: u16,
        deliveries_max: u64,
        #[serde(with = "duration")] ftp_every: Duration,
    }
    /// FTP server to talk to.
    Ftp(live::Ftp) { address: String, user: String, password: Secret, folder: String, tls: FtpTls, }
    /// FTP server role.
    FtpServer(live::FtpServer) {
        listen: SocketAddr, operations: SocketAddr, root: PathBuf, user: String, password: Secret,
        passive_port_min: u16, passive_port_max: u16,
    }
    /// Notifications by mail.
    Mail(live::Mail) { url: Option<Secret>, from: String, to: Vec<String>, }
    /// How long data are kept after they are processed; none for ever. `files_size` is in bytes.
    #[derive(Eq)]
    Retention(live::RetentionSettings) {
        #[serde(with = "limit")] ftp: Option<Duration>,
        #[serde(with = "limit")] files: Option<Duration>,
        #[serde(with = "limit")] files_size: Option<u64>,
        #[serde(with = "limit")] history: Option<Duration>,
        #[serde(with = "limit")] dead: Option<Duration>,
    }
    /// Scraper role. [`Loaded::sites`](super::Loaded::sites) also has the sites whose settings do not fit a [`Site`].
    Scraper(live::Scraper) {
        operations: SocketAddr,
        #[serde(with = "duration::option")] every: Option<Duration>,
        state: PathBuf,
        sites: Vec<Site> as (Site::fitting, each),
    }
    /// Demonstration shop role.
    Shop(live::Shop) {
        listen: SocketAddr, products: usize,
        #[serde(with = "duration")] price_change_every: Duration,
    }
    /// Encryption of all connections except the election's datagrams, which have their own.
    #[derive(Eq)]
    Tls(live::Tls) { ca: Option<PathBuf>, certificate: Option<PathBuf>, key: Option<PathBuf>, }
    /// Logging.
    Log(live::Log) { filter: String, format: LogFormat, }
}

impl Config {
    /// Returns the host names by which clients may call the HTTP servers of this process: `api.hosts`, and those in the
    /// addresses of members, managers and scrapers.
    #[must_use]
    pub fn hosts(&self) -> BTreeSet<String> {
        live::Config::from(self.clone()).hosts()
    }
}

impl Api {
    /// Returns the token, unless it is missing, too short or has invalid characters.
    pub fn bearer(&self) -> Result<Bearer, BearerError> {
        live::Api::from(self.clone()).bearer()
    }
}

impl Retention {
    /// Returns how long files are kept, as a sentence; none if they are kept for ever.
    #[must_use]
    pub fn of_files(&self) -> Option<String> {
        live::RetentionSettings::from(self.clone()).of_files()
    }
}

impl From<&Retention> for database::Retention {
    fn from(&Retention { files, files_size, history, dead, .. }: &Retention) -> Self {
        Self { files, files_size, history, dead }
    }
}

impl Tls {
    /// Returns the certificates for all connections.
    pub fn load(&self) -> Result<tls::Tls, TlsError> {
        live::Tls::from(self.clone()).load()
    }

    /// Returns the certificates for outgoing connections.
    pub fn client(&self) -> Result<tls::Tls, TlsError> {
        live::Tls::from(self.clone()).client()
    }
}

/// A member of the election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    /// Unique id, from 1.
    pub id: u16,
    /// `host:port` of its UDP socket.
    pub address: String,
    /// Base URL of its HTTP interface; by default, its host with the port of this node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Kind; by default a voter.
    #[serde(default)]
    pub kind: MemberKind,
    /// The member with the highest priority leads; by default 0.
    #[serde(default)]
    pub priority: u8,
}

impl From<live::Member> for Member {
    fn from(live::Member { id, address, url, kind, priority }: live::Member) -> Self {
        Self { id, address, url, kind, priority }
    }
}

impl From<Member> for live::Member {
    fn from(Member { id, address, url, kind, priority }: Member) -> Self {
        Self { id, address, url, kind, priority }
    }
}

fn each<T: Into<U>, U>(list: Vec<T>) -> Vec<U> {
    list.into_iter().map(T::into).collect()
}
