//! Asks who has an address on a link, by ARP or neighbour discovery. Hosts that ignore a ping answer these too.

use std::{
    io::{self, Read as _},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddrV6},
    ops::Range,
};

use socket2::{SockAddr, SockFilter, Socket};

use super::{
    Hardware, Link,
    announce::{ADVERTISEMENT, ETHERNET_AND_IPV4, TARGET_LINK_LAYER_OPTION, arp_broadcast, arp_socket, icmp_socket},
};

/// Most packets that one call reads, so that a flood cannot hold it up.
const PACKETS_MAX: usize = 256;
/// The part of a packet that is read, in bytes.
const PACKET_SIZE_MAX: usize = 128;
/// Where an ARP packet has its sender's IPv4 address.
const ARP_SENDER_OFFSET: u32 = 14;
/// Two more fields of an ARP packet (RFC 826).
const ARP_OPERATION: Range<usize> = 6..8;
const ARP_TARGET_HARDWARE: Range<usize> = 18..24;
const ARP_REPLY: [u8; 2] = [0, 2];
/// Where a neighbour advertisement has its flags.
const FLAGS_OFFSET: usize = 4;
const SOLICITED: u8 = 0x40;
/// Where a neighbour advertisement has the last four bytes of its target.
const TARGET_END_OFFSET: u32 = 20;
/// The prefix of solicited-node multicast addresses (RFC 4291, section 2.7.1).
const SOLICITED_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00, 0);

/// A question for one address on one link. Dropping it takes tens of milliseconds.
pub struct Probe {
    socket: Socket,
    target: IpAddr,
    /// This machine's Ethernet address on the link.
    hardware: Hardware,
    question: Vec<u8>,
    receivers: SockAddr,
}

impl Probe {
    /// Begins to listen for `target` on an Ethernet link. That needs `CAP_NET_RAW`.
    ///
    /// `sender` is this machine's IPv4 address there. Without one, the question is an ARP probe (RFC 5227).
    pub fn open(link: &Link, target: IpAddr, sender: Option<Ipv4Addr>) -> io::Result<Self> {
        let hardware = link.hardware.ok_or(io::ErrorKind::Unsupported)?;
        match target {
            IpAddr::V4(address) => {
                let receivers = arp_broadcast(link.index);
                let socket = arp_socket()?;
                receive_only(&socket, ARP_SENDER_OFFSET, address.to_bits())?;
                socket.bind(&receivers)?;

                let sender = sender.unwrap_or(Ipv4Addr::UNSPECIFIED).octets();
                let question =
                    [&ETHERNET_AND_IPV4[..], &[0, 1], &hardware, &sender, &[0; 6], &address.octets()].concat();
                Ok(Self { socket, target, hardware, question, receivers })
            }
            IpAddr::V6(address) => {
                const SOLICITATION: [u8; 8] = [135, 0, 0, 0, 0, 0, 0, 0];
                const SOURCE_LINK_LAYER_OPTION: [u8; 2] = [1, 1];
                let socket = icmp_socket()?;
                receive_only(&socket, TARGET_END_OFFSET, address.to_bits() as u32)?;
                socket.bind_device(Some(link.name.as_bytes()))?;

                let group = SOLICITED_NODES | Ipv6Addr::from_bits(address.to_bits() & 0xff_ffff);
                let question = [&SOLICITATION[..], &address.octets(), &SOURCE_LINK_LAYER_OPTION, &hardware].concat();
                let receivers = SocketAddrV6::new(group, 0, 0, link.index).into();
                Ok(Self { socket, target, hardware, question, receivers })
            }
        }
    }

    /// Sends the question once.
    pub fn ask(&self) -> io::Result<()> {
        self.socket.send_to(&self.question, &self.receivers).map(drop)
    }

    /// Returns who has claimed the address since the last call, asked or not. Does not wait.
    pub fn claimants(&self) -> Vec<Hardware> {
        self.receive(|_| true)
    }

    /// Returns whether a question was answered since the last call. Does not wait.
    ///
    /// The target's own questions and announcements do not count: they also reach a machine that cannot send.
    pub fn has_reply(&self) -> bool {
        !self.receive(|packet| self.is_reply(packet)).is_empty()
    }

    fn is_reply(&self, packet: &[u8]) -> bool {
        match self.target {
            IpAddr::V4(_) => {
                packet.get(ARP_OPERATION) == Some(&ARP_REPLY[..])
                    && packet.get(ARP_TARGET_HARDWARE) == Some(&self.hardware[..])
            }
            IpAddr::V6(_) => packet.get(FLAGS_OFFSET).is_some_and(|flags| flags & SOLICITED != 0),
        }
    }

    /// Reads the waiting packets, and returns the claimants in those that are wanted.
    fn receive(&self, is_wanted: impl Fn(&[u8]) -> bool) -> Vec<Hardware> {
        let mut buffer = [0; PACKET_SIZE_MAX];
        let mut found = Vec::new();
        for _ in 0..PACKETS_MAX {
            let Ok(length) = (&self.socket).read(&mut buffer) else { break };
            let packet = buffer.get(..length).filter(|packet| is_wanted(packet));
            found.extend(packet.and_then(|packet| claimant(packet, self.target)));
        }
        found
    }
}

/// Lets the kernel drop packets without `word` at `offset`. On a busy network, they would crowd the answers out.
fn receive_only(socket: &Socket, offset: u32, word: u32) -> io::Result<()> {
    socket.attach_filter(&[
        SockFilter::new((libc::BPF_LD | libc::BPF_W | libc::BPF_ABS) as u16, 0, 0, offset),
        SockFilter::new((libc::BPF_JMP | libc::BPF_JEQ) as u16, 0, 1, word),
        SockFilter::new(libc::BPF_RET as u16, 0, 0, u32::MAX),
        SockFilter::new(libc::BPF_RET as u16, 0, 0, 0),
    ])
}

/// Returns the Ethernet address that an ARP packet or a neighbour advertisement gives for `target`.
fn claimant(packet: &[u8], target: IpAddr) -> Option<Hardware> {
    match target {
        IpAddr::V4(target) => {
            let (_operation, sender) = packet.strip_prefix(&ETHERNET_AND_IPV4)?.split_at_checked(2)?;
            let (hardware, address) = sender.split_first_chunk()?;
            address.starts_with(&target.octets()).then_some(*hardware)
        }
        IpAddr::V6(target) => {
            let ([ADVERTISEMENT, ..], body) = packet.split_first_chunk::<8>()? else { return None };
            let mut options = body.strip_prefix(&target.octets())?;
            loop {
                if let Some(hardware) = options.strip_prefix(&TARGET_LINK_LAYER_OPTION) {
                    return hardware.first_chunk().copied();
                }
                let words = options.get(1).filter(|words| **words > 0)?;
                options = options.get(8 * usize::from(*words)..)?;
            }
        }
    }
}
