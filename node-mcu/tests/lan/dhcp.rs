//! A DHCP server with a reserved address for every host (RFC 2131).

use std::net::Ipv4Addr;

use smoltcp::wire::{
    DHCP_CLIENT_PORT, DHCP_SERVER_PORT, DhcpMessageType, DhcpPacket, DhcpRepr, IpProtocol, Ipv4Packet, UDP_HEADER_LEN,
    UdpPacket,
};

use crate::network::{GATEWAY, IPV4, gateway_of, ip_packet};

/// Clients renew after half of this, when their stack has forgotten the server's hardware address.
const LEASE_SECONDS: u32 = 180;

#[derive(Default)]
pub(crate) struct Server {
    pub(crate) is_off: bool,
    /// The requests that were sent to the server's own address. A client that cannot reach it broadcasts instead.
    pub(crate) renewals: u8,
}

impl Server {
    /// Returns the reply, if the frame is a request.
    pub(crate) fn answer(&mut self, client: Ipv4Addr, frame: &[u8]) -> Option<Vec<u8>> {
        let ip = Ipv4Packet::new_checked(frame[12..].strip_prefix(&IPV4)?).ok()?;
        let udp = UdpPacket::new_checked(ip.payload()).ok()?;
        if self.is_off || ip.next_header() != IpProtocol::Udp || udp.dst_port() != DHCP_SERVER_PORT {
            return None;
        }
        let packet = DhcpPacket::new_checked(udp.payload()).unwrap();
        let request = DhcpRepr::parse(&packet).unwrap();
        let server = gateway_of(client);
        self.renewals += u8::from(ip.dst_addr() == server);

        let is_discovery = request.message_type == DhcpMessageType::Discover;
        let reply = DhcpRepr {
            message_type: if is_discovery { DhcpMessageType::Offer } else { DhcpMessageType::Ack },
            your_ip: client,
            server_identifier: Some(server),
            router: Some(server),
            subnet_mask: Some(Ipv4Addr::new(255, 255, 255, 0)),
            lease_duration: Some(LEASE_SECONDS),
            // A changed option makes the stack configure itself anew, and empty its ARP cache.
            dns_servers: Some([Ipv4Addr::new(10, 0, 2, self.renewals)].into()),
            ..request
        };
        let size = UDP_HEADER_LEN + reply.buffer_len();
        let mut udp = UdpPacket::new_unchecked(vec![0; size]);
        udp.set_src_port(DHCP_SERVER_PORT);
        udp.set_dst_port(DHCP_CLIENT_PORT);
        udp.set_len(size as u16);
        reply.emit(&mut DhcpPacket::new_unchecked(udp.payload_mut())).unwrap();

        let packet = ip_packet(server, Ipv4Addr::BROADCAST, IpProtocol::Udp, &udp.into_inner());
        Some([&frame[6..12], &GATEWAY, &IPV4, &packet].concat())
    }
}
