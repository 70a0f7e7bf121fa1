//! The routes that make an IPv4 address the machine's own: see `ip route show table local`.
//!
//! An address on two interfaces has two such routes. A firewall's `fib daddr . iif` looks only at the older one.

use std::{io, net::Ipv4Addr};

use netlink_packet_core::{NLM_F_APPEND, NLM_F_CREATE};
use netlink_packet_route::{
    AddressFamily, RouteNetlinkMessage as Request,
    route::{RouteAddress, RouteAttribute, RouteFlags, RouteMessage, RouteProtocol, RouteScope, RouteType},
};

use super::{Interfaces, Link, netlink::attribute};

/// The size of `struct rtmsg`.
const HEADER_SIZE: usize = 12;

impl Interfaces {
    /// Makes the local route of an address on `lo` the newer of its two routes, by removing and appending it. Does nothing
    /// if the route of the other interface comes first already.
    pub fn demote_loopback_route(&mut self, ip: Ipv4Addr) -> io::Result<()> {
        if self.link_of_route(ip)? != Some(Link::LOOPBACK) {
            return Ok(());
        }
        self.remove_loopback_route(ip)?;
        self.0.ask(Request::NewRoute(loopback_route(ip)), NLM_F_CREATE | NLM_F_APPEND).map(drop)
    }

    /// Removes the local route of an address on `lo`, if it is there.
    pub fn remove_loopback_route(&mut self, ip: Ipv4Addr) -> io::Result<()> {
        match self.0.ask(Request::DelRoute(loopback_route(ip)), 0) {
            Err(error) if error.raw_os_error() != Some(libc::ESRCH) => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns the interface of the first route to an address, as `ip route get fibmatch` does.
    fn link_of_route(&mut self, ip: Ipv4Addr) -> io::Result<Option<u32>> {
        let mut request = route_to(ip);
        request.header.flags = RouteFlags::FibMatch;
        let payload = self.0.ask(Request::GetRoute(request), 0)?.payloads.pop().unwrap_or_default();
        let link = attribute(payload.get(HEADER_SIZE..).unwrap_or_default(), libc::RTA_OIF);
        Ok(link.and_then(<[u8]>::first_chunk).copied().map(u32::from_ne_bytes))
    }
}

fn route_to(ip: Ipv4Addr) -> RouteMessage {
    let mut route = RouteMessage::default();
    route.header.address_family = AddressFamily::Inet;
    route.header.destination_prefix_length = 32;
    route.attributes.push(RouteAttribute::Destination(RouteAddress::Inet(ip)));
    route
}

/// Returns the route exactly as the kernel makes it, so that the kernel also removes it when the address expires.
fn loopback_route(ip: Ipv4Addr) -> RouteMessage {
    let mut route = route_to(ip);
    route.header.table = libc::RT_TABLE_LOCAL;
    route.header.protocol = RouteProtocol::Kernel;
    route.header.scope = RouteScope::Host;
    route.header.kind = RouteType::Local;
    route.attributes.extend([RouteAttribute::Oif(Link::LOOPBACK), RouteAttribute::PrefSource(RouteAddress::Inet(ip))]);
    route
}
