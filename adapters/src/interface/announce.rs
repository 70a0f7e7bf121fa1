//! Tells the neighbours that an address is on this machine now.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddrV6},
};

use socket2::{Domain, Protocol, SockAddr, SockAddrStorage, Socket, Type};

use super::Link;

const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
const ETHER_TYPE_ARP: u16 = 0x0806;
/// The beginning of an ARP packet.
pub(super) const ETHERNET_AND_IPV4: [u8; 6] = [0, 1, 8, 0, 6, 4];
/// The ICMPv6 type of a neighbour advertisement.
pub(super) const ADVERTISEMENT: u8 = 136;
pub(super) const TARGET_LINK_LAYER_OPTION: [u8; 2] = [2, 1];

/// Sends announcements. It keeps its packet socket, because closing one takes tens of milliseconds.
pub struct Announcer(Socket);

impl Announcer {
    /// Opens a socket that receives nothing. That needs `CAP_NET_RAW`.
    pub fn open() -> io::Result<Self> {
        arp_socket().map(Self)
    }

    /// Announces an address once. Does nothing on a link other than Ethernet.
    pub fn announce(&self, link: &Link, address: IpAddr) -> io::Result<()> {
        match (link.hardware, address) {
            (Some(hardware), IpAddr::V4(address)) => self.send_arp(link.index, hardware, address),
            (Some(hardware), IpAddr::V6(address)) => advertise(link, hardware, address),
            (None, _) => Ok(()),
        }
    }

    /// Sends a request (RFC 5227, section 2.3) and a reply (RFC 5944, section 4.6). Some devices heed only one.
    fn send_arp(&self, link: u32, hardware: [u8; 6], address: Ipv4Addr) -> io::Result<()> {
        let address = address.octets();
        let everybody = arp_broadcast(link);
        for (operation, target) in [([0, 1], [0; 6]), ([0, 2], hardware)] {
            let packet = [&ETHERNET_AND_IPV4[..], &operation, &hardware, &address, &target, &address].concat();
            self.0.send_to(&packet, &everybody)?;
        }
        Ok(())
    }
}

/// Sends an unsolicited neighbour advertisement (RFC 4861, sections 4.4 and 7.2.6). The kernel adds the checksum.
fn advertise(link: &Link, hardware: [u8; 6], address: Ipv6Addr) -> io::Result<()> {
    const ROUTER: u8 = 0x80;
    const OVERRIDE: u8 = 0x20;
    // Without the router flag, hosts delete their default route through this address (section 7.2.5).
    let flags = if link.is_router { ROUTER | OVERRIDE } else { OVERRIDE };
    let header = [ADVERTISEMENT, 0, 0, 0, flags, 0, 0, 0];
    let packet = [&header[..], &address.octets(), &TARGET_LINK_LAYER_OPTION, &hardware].concat();

    let socket = icmp_socket()?;
    socket.bind(&SocketAddrV6::new(address, 0, 0, link.index).into())?;
    socket.send_to(&packet, &SocketAddrV6::new(ALL_NODES, 0, 0, link.index).into()).map(drop)
}

/// Opens a packet socket, which receives nothing until it is bound.
pub(super) fn arp_socket() -> io::Result<Socket> {
    let socket = Socket::new(libc::AF_PACKET.into(), Type::DGRAM, None)?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// Opens a socket for neighbour discovery.
pub(super) fn icmp_socket() -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV6, libc::SOCK_RAW.into(), Some(Protocol::ICMPV6))?;
    socket.set_nonblocking(true)?;
    socket.set_multicast_hops_v6(255)?;
    socket.set_multicast_loop_v6(false)?;
    Ok(socket)
}

#[expect(unsafe_code, reason = "socket2 has no constructor for the addresses of packet(7)")]
pub(super) fn arp_broadcast(link: u32) -> SockAddr {
    let mut storage = SockAddrStorage::zeroed();
    // SAFETY: the storage has the size and alignment for every socket address, and zeros are a valid `sockaddr_ll`.
    let address = unsafe { storage.view_as::<libc::sockaddr_ll>() };
    address.sll_family = libc::AF_PACKET as u16;
    address.sll_protocol = ETHER_TYPE_ARP.to_be();
    address.sll_ifindex = link.cast_signed();
    address.sll_halen = 6;
    address.sll_addr = [0xff; 8];
    // SAFETY: family and length are those of the address in the storage.
    unsafe { SockAddr::new(storage, size_of::<libc::sockaddr_ll>() as libc::socklen_t) }
}
