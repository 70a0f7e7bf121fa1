//! Sockets that take both IPv4 and IPv6.

use std::{
    io,
    net::{Ipv6Addr, SocketAddr},
};

use socket2::{Domain, Socket, Type};
use tokio::net::{TcpListener, UdpSocket};

/// Connections that may wait to be accepted.
const BACKLOG: i32 = 1024;

/// Returns `[::]` with the port of `address`, or `address` itself if this machine has no IPv6.
#[must_use]
pub fn widen(address: SocketAddr) -> SocketAddr {
    let any = |port| SocketAddr::from((Ipv6Addr::UNSPECIFIED, port));
    if open(Type::DGRAM).is_ok() { any(address.port()) } else { address }
}

/// Returns whether a socket at this address takes both IPv4 and IPv6.
#[must_use]
pub fn is_dual(address: SocketAddr) -> bool {
    address.ip() == Ipv6Addr::UNSPECIFIED
}

/// Returns an IPv4 address in its own form, if a socket for both families has reported it as `::ffff:a.b.c.d`.
#[must_use]
pub fn canonical(mut address: SocketAddr) -> SocketAddr {
    address.set_ip(address.ip().to_canonical());
    address
}

/// Returns an address as a socket for both families must be given it. Only Linux also accepts plain IPv4 there.
#[must_use]
pub fn mapped(address: SocketAddr) -> SocketAddr {
    match address {
        SocketAddr::V4(v4) => (v4.ip().to_ipv6_mapped(), v4.port()).into(),
        SocketAddr::V6(_) => address,
    }
}

/// Opens a UDP socket. `[::]` includes IPv4, even if `net.ipv6.bindv6only` is set.
pub async fn bind_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    if !is_dual(address) {
        return UdpSocket::bind(address).await;
    }
    let socket = open(Type::DGRAM)?;
    socket.bind(&address.into())?;
    UdpSocket::from_std(socket.into())
}

/// Like [`bind_udp`], for TCP.
pub async fn bind_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    if !is_dual(address) {
        return TcpListener::bind(address).await;
    }
    let socket = open(Type::STREAM)?;
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

fn open(kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV6, kind, None)?;
    socket.set_only_v6(false)?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}
