//! Sockets by which the parts of one process reach each other.

use std::net::{Ipv4Addr, SocketAddr};

use symphony_adapters::dual_stack::bind_tcp;
use symphony_service::ServiceError;
use tokio::net::TcpListener;

pub(crate) fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

/// Listens at this port, or else at any free one.
pub(crate) async fn take(port: u16) -> Result<TcpListener, ServiceError> {
    match bind_tcp(loopback(port)).await {
        Ok(listener) => Ok(listener),
        Err(_) => bind_tcp(loopback(0)).await.map_err(ServiceError::system("listen on any port of 127.0.0.1")),
    }
}

pub(crate) fn address(listener: &TcpListener) -> Result<SocketAddr, ServiceError> {
    listener.local_addr().map_err(ServiceError::system("learn its own address"))
}
