//! How commands find a `symphony dev` or `symphony serve` that runs in their working directory.

use std::{fs, net::TcpStream, path::Path, time::Duration};

use symphony_adapters::http::Bearer;
use symphony_config::Config;
use url::Url;

use super::{DEFAULT, MANAGER_FILE, PUBLIC_URL_FILE, TOKEN_FILE, URLS_FILE};

/// Longest wait for a connection to a port of this machine.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The latest process in the working directory, as its data folder tells.
pub(crate) struct Running {
    /// Base URLs of its nodes.
    pub(crate) nodes: Vec<String>,
    /// Base URL of its manager.
    pub(crate) manager: Option<String>,
    /// Base URL at which users reach `serve`.
    front: Option<String>,
    bearer: Bearer,
}

impl Running {
    /// Reads the usual data folder.
    pub(crate) fn find(config: &Config) -> Option<Self> {
        Self::find_in(Path::new(DEFAULT), config)
    }

    /// Reads a data folder. A command that is configured for a cluster must never reach it instead, and gets none.
    pub(crate) fn find_in(folder: &Path, config: &Config) -> Option<Self> {
        if config.api.bearer().is_ok() || !config.node.members.is_empty() {
            return None;
        }
        let read = |name| fs::read_to_string(folder.join(name)).ok();
        Some(Self {
            nodes: read(URLS_FILE)?.lines().map(str::to_owned).collect(),
            manager: read(MANAGER_FILE).map(|url| url.trim().to_owned()),
            front: read(PUBLIC_URL_FILE).map(|url| url.trim().to_owned()),
            bearer: Bearer::new(&read(TOKEN_FILE)?).ok()?,
        })
    }

    /// Returns the URL of a web node of `dev`, if one runs.
    pub(crate) fn node_of_dev(&self) -> Option<String> {
        self.nodes.iter().find(|url| self.is_served_by_dev(url)).cloned()
    }

    /// Returns the URL of the manager of `dev`, if that runs.
    pub(crate) fn manager_of_dev(&self) -> Option<String> {
        self.manager.clone().filter(|url| self.is_served_by_dev(url))
    }

    /// Returns the token for requests to `url`. The token in the folder goes to nobody else.
    pub(crate) fn bearer_for(url: &str, dev: Option<Self>, config: &Config) -> Option<Bearer> {
        let dev = dev.filter(|dev| dev.nodes.iter().chain(&dev.manager).chain(&dev.front).any(|own| own == url));
        dev.map(|dev| dev.bearer).or_else(|| config.api.bearer().ok())
    }

    /// The folder outlasts `dev`, so only an open port shows that one of its URLs still holds.
    fn is_served_by_dev(&self, url: &str) -> bool {
        let addresses = Url::parse(url).ok().and_then(|url| url.socket_addrs(|| None).ok()).unwrap_or_default();
        let is_dev = self.front.is_none();
        is_dev && addresses.iter().any(|address| TcpStream::connect_timeout(address, CONNECT_TIMEOUT).is_ok())
    }
}
