//! A listening socket for HTTP or HTTPS.

use std::{io, net::SocketAddr, sync::Arc};

use rustls::ServerConfig;
use tokio::net::TcpListener;

use super::{Bearer, hosts::Hosts};
use crate::tls::{Identity, Tls};

/// A listening socket with its certificate and host names.
#[derive(Debug)]
pub struct Listener {
    pub(super) socket: TcpListener,
    /// None for plain HTTP.
    pub(super) tls: Option<Arc<ServerConfig>>,
    pub(super) hosts: Hosts,
}

impl From<TcpListener> for Listener {
    /// Serves plain HTTP. The host names are `localhost` and all IP addresses.
    fn from(socket: TcpListener) -> Self {
        Self { socket, tls: None, hosts: Hosts::default() }
    }
}

impl Listener {
    /// Serves HTTPS if `tls` has a certificate for this process, and plain HTTP otherwise. The names in the certificate
    /// are host names of the server.
    #[must_use]
    pub fn new(socket: TcpListener, tls: &Tls) -> Self {
        Self { socket, tls: tls.identity().map(Identity::http), hosts: Hosts::new(tls.identity()) }
    }

    /// Adds host names. Requests for other hosts are refused with 403, except health checks and metrics.
    #[must_use]
    pub fn with_hosts(self, names: impl IntoIterator<Item = String>) -> Self {
        Self { hosts: self.hosts.with_names(names), ..self }
    }

    /// Sets the API token. Requests that carry it are answered under any host name.
    #[must_use]
    pub fn with_token(self, bearer: Option<Bearer>) -> Self {
        Self { hosts: self.hosts.with_token(bearer), ..self }
    }

    /// Answers under any host name. That is safe if all data need a login, whose cookie a browser binds to the name.
    #[must_use]
    pub fn with_any_host(mut self) -> Self {
        self.hosts.accepts_all = true;
        self
    }

    /// Returns the address of the socket.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Returns the scheme of the server's URLs.
    #[must_use]
    pub fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }

    /// Returns two handles of the same socket. While either exists, new connections wait and are not refused.
    pub fn split(self) -> io::Result<(Self, Self)> {
        let Self { socket, tls, hosts } = self;
        let socket = socket.into_std()?;
        let other = TcpListener::from_std(socket.try_clone()?)?;
        let first = Self { socket: TcpListener::from_std(socket)?, tls: tls.clone(), hosts: hosts.clone() };
        Ok((first, Self { socket: other, tls, hosts }))
    }
}
