//! Lets lapin use a stream that we have opened and encrypted ourselves.
//!
//! lapin accepts only the stream type of its reactor. Its own TLS support would add 30 crates for PKCS#12 files, which
//! Symphony does not read.

use std::{
    io::{self, Read, Write},
    net::SocketAddr,
    os::fd::{AsFd, AsRawFd},
    time::{Duration, Instant},
};

use async_rs::{Runtime, Tokio, traits::Reactor, util::RuntimeParts};
use futures_util::{AsyncRead, AsyncWrite, Stream};
use tokio::{net::TcpStream, time::Sleep};
use tokio_rustls::client::TlsStream;
use tokio_util::{compat::Compat, either::Either};

use super::incoming::MendedStream;

/// A connection without or with TLS.
pub(super) type BrokerStream = MendedStream<Compat<Either<TcpStream, Box<TlsStream<TcpStream>>>>>;

/// Returns the current tokio runtime, for connections of the type [`BrokerStream`].
pub(super) fn runtime() -> Runtime<RuntimeParts<Tokio, BrokerReactor>> {
    Runtime::new(RuntimeParts::new(Tokio::current(), BrokerReactor(Tokio::current())))
}

/// tokio's reactor with another stream type.
#[derive(Clone, Debug)]
pub(super) struct BrokerReactor(Tokio);

impl Reactor for BrokerReactor {
    type TcpStream = BrokerStream;
    type Sleep = Sleep;

    fn register<H: Read + Write + AsFd + AsRawFd + Send + 'static>(
        &self,
        socket: H,
    ) -> io::Result<impl AsyncRead + AsyncWrite + Send + Unpin + 'static> {
        self.0.register(socket)
    }

    fn sleep(&self, duration: Duration) -> Sleep {
        self.0.sleep(duration)
    }

    fn interval(&self, period: Duration) -> impl Stream<Item = Instant> + Send + 'static {
        self.0.interval(period)
    }

    /// Refuses, because a connection that lapin opened by itself would have no TLS.
    fn tcp_connect_addr(&self, _: SocketAddr) -> impl Future<Output = io::Result<BrokerStream>> + Send + 'static {
        std::future::ready(Err(io::ErrorKind::Unsupported.into()))
    }
}
