//! One attempt to connect, limited in time.
//!
//! lapin runs each connection on a thread of its own. After a cancelled attempt, that thread lives on for as long as
//! the peer keeps the socket open. [`SocketGuard`] therefore shuts the socket down when an attempt or a connection is
//! dropped.

use std::{
    io,
    net::Shutdown,
    os::fd::AsFd as _,
    sync::{Arc, Mutex, OnceLock, PoisonError},
    time::Duration,
};

use lapin::{
    Connection, ConnectionProperties,
    tcp::AsyncTcpStream,
    uri::{AMQPScheme, AMQPUri},
};
use rustls::pki_types::ServerName;
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::TlsConnector;
use tokio_util::{compat::TokioAsyncReadCompatExt as _, either::Either};

use super::{
    incoming::MendedStream,
    reactor::{self, BrokerStream},
    version::Version,
};
use crate::tls::Tls;

/// Longest wait for a connection, from the first packet to the end of AMQP's handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Shuts down the socket of a connection when it is dropped.
pub(super) struct SocketGuard {
    socket: std::net::TcpStream,
    version: Arc<OnceLock<Version>>,
}

impl SocketGuard {
    /// Returns the version of the server, if it has told one.
    pub(super) fn version(&self) -> Option<Version> {
        self.version.get().copied()
    }

    pub(super) fn shut_down(&self) {
        // It fails if the socket is closed already.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

impl Drop for SocketGuard {
    fn drop(&mut self) {
        self.shut_down();
    }
}

/// Connects once. lapin's own recovery stays off, because [`super::link::Link`] reconnects.
pub(super) async fn connect(uri: &AMQPUri, name: &str, tls: &Tls) -> Result<(Connection, SocketGuard), lapin::Error> {
    let connecting = async {
        let (stream, guard) = open(uri, tls).await?;
        let stream = Mutex::new(Some(stream));
        let take_stream = async move |_, _| {
            let stream = stream.lock().unwrap_or_else(PoisonError::into_inner).take();
            Ok(AsyncTcpStream::Plain(stream.ok_or_else(|| io::Error::from(io::ErrorKind::ConnectionAborted))?))
        };
        let properties = ConnectionProperties::default().with_connection_name(name.into());
        Ok((Connection::connector(uri.clone(), reactor::runtime(), take_stream, properties).await?, guard))
    };
    timeout(CONNECT_TIMEOUT, connecting).await.map_err(io::Error::from)?
}

/// Opens the socket, and performs the TLS handshake if the URI asks for it.
async fn open(uri: &AMQPUri, tls: &Tls) -> io::Result<(BrokerStream, SocketGuard)> {
    let host = uri.authority.host.as_str();
    let socket = TcpStream::connect((host, uri.authority.port)).await?;
    socket.set_nodelay(true)?;
    let copy = socket.as_fd().try_clone_to_owned()?.into();
    let stream = match uri.scheme {
        AMQPScheme::AMQP => Either::Left(socket),
        AMQPScheme::AMQPS => {
            let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
            Either::Right(Box::new(TlsConnector::from(tls.client()).connect(name, socket).await?))
        }
    };
    let stream = MendedStream::new(stream.compat());
    let guard = SocketGuard { socket: copy, version: stream.version() };
    Ok((stream, guard))
}
