//! Sockets by which the parts of one process reach each other.

use std::net::{Ipv4Addr, SocketAddr};

use symphony_service::{ServiceError, listen};
use tokio::net::TcpListener;

pub(crate) fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

/// Listens at this port, or else at any free one.
pub(crate) async fn take(port: u16) -> Result<TcpListener, ServiceError> {
    match listen::bind(loopback(port)).await {
        Ok(listener) => Ok(listener),
        Err(_) => listen::bind(loopback(0)).await,
    }
}

pub(crate) fn address(listener: &TcpListener) -> Result<SocketAddr, ServiceError> {
    listener.local_addr().map_err(ServiceError::system("learn its own address"))
}
