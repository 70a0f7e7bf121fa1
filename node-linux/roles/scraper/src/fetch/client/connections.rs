//! The HTTP clients of a run. It takes over those of the host's previous run, with their open connections.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use reqwest::{Client, ClientBuilder, Proxy, redirect};
use symphony_adapters::tls::Tls;

use super::{AGENT, REQUEST_TIMEOUT};
use crate::{
    fetch::{
        destinations::Destinations,
        host_cache::{Clients, HostCache},
    },
    hash::Hash128,
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const READ_TIMEOUT: Duration = Duration::from_secs(20);

/// Time for which an unused connection stays open. Routers forget idle connections without a word.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);

/// Most headers of a response. Some shops repeat `Set-Cookie` or `Link` hundreds of times.
const RESPONSE_HEADERS_MAX: usize = 5_000;

pub(super) struct ClientSettings {
    pub(super) tls: Tls,
    pub(super) destinations: Arc<Destinations>,
    pub(super) proxies: Vec<Proxy>,
    pub(super) user_agent: Option<String>,
}

pub(super) struct Connections {
    hosts: Arc<HostCache>,
    key: Hash128,
    settings: ClientSettings,
    first: Clients,
    is_first_inherited: bool,
    renewed: OnceLock<Clients>,
}

impl Connections {
    pub(super) fn new(hosts: Arc<HostCache>, key: Hash128, settings: ClientSettings) -> Result<Self, reqwest::Error> {
        let inherited = hosts.clients(key);
        let is_first_inherited = inherited.is_some();
        let first = inherited.map_or_else(|| settings.build(), Ok)?;
        hosts.keep_clients(key, first.clone());
        Ok(Self { hosts, key, settings, first, is_first_inherited, renewed: OnceLock::new() })
    }

    pub(super) fn clients(&self) -> &Clients {
        self.renewed.get().unwrap_or(&self.first)
    }

    /// Returns whether the clients are those of an earlier run, whose idle connections may have died since.
    pub(super) fn are_inherited(&self) -> bool {
        self.is_first_inherited && self.renewed.get().is_none()
    }

    /// Gives up all connections of earlier runs.
    pub(super) fn renew(&self) -> Result<(), reqwest::Error> {
        let clients = self.settings.build()?;
        self.hosts.keep_clients(self.key, self.renewed.get_or_init(|| clients).clone());
        Ok(())
    }
}

impl ClientSettings {
    fn build(&self) -> Result<Clients, reqwest::Error> {
        let direct = self.build_one(Client::builder().no_proxy().dns_resolver(Arc::clone(&self.destinations)))?;
        // This client resolves only the name of a proxy, which may well have a private address.
        let proxied = || self.build_one(self.proxies.iter().cloned().fold(Client::builder(), ClientBuilder::proxy));
        Ok(Clients { direct, proxied: (!self.proxies.is_empty()).then(proxied).transpose()? })
    }

    fn build_one(&self, builder: ClientBuilder) -> Result<Client, reqwest::Error> {
        builder
            .tls_backend_preconfigured(self.tls.outside_web_client())
            .user_agent(self.user_agent.clone().unwrap_or_else(|| format!("{AGENT}/{}", env!("CARGO_PKG_VERSION"))))
            .no_gzip()
            // Browsers read such responses, so shops do not notice that they send them.
            .http1_allow_obsolete_multiline_headers_in_responses(true)
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_ignore_invalid_headers_in_responses(true)
            .http1_max_headers(RESPONSE_HEADERS_MAX)
            // The crawl follows redirects, because each target has its own robots.txt and is visited once.
            .redirect(redirect::Policy::none())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(READ_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .build()
    }
}
