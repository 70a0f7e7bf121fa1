//! Writes the frames that a node sends.

use core::net::{Ipv4Addr, SocketAddrV4};

use embassy_net::driver::{self, Checksum, TxToken};
use smoltcp::{
    phy::{self, ChecksumCapabilities},
    wire::{
        ArpOperation, ArpPacket, ArpRepr, ETHERNET_HEADER_LEN, EthernetAddress, EthernetFrame, EthernetProtocol,
        EthernetRepr, IPV4_HEADER_LEN, IpProtocol, Ipv4Packet, Ipv4Repr, UDP_HEADER_LEN, UdpPacket, UdpRepr,
    },
};

/// An Ethernet frame without its checksum has at least this size.
const FRAME_SIZE_MIN: usize = 60;

const HOP_LIMIT: u8 = 64;

/// A UDP datagram with its headers.
pub(super) struct UdpFrame<'a> {
    /// None on a link without hardware addresses, such as PPP.
    pub(super) ethernet: Option<EthernetRepr>,
    pub(super) source: SocketAddrV4,
    pub(super) destination: SocketAddrV4,
    pub(super) payload: &'a [u8],
}

impl UdpFrame<'_> {
    pub(super) fn size(&self) -> usize {
        self.ethernet.map_or(0, |_| ETHERNET_HEADER_LEN) + IPV4_HEADER_LEN + UDP_HEADER_LEN + self.payload.len()
    }

    pub(super) fn send(&self, token: impl TxToken, device: &driver::ChecksumCapabilities) {
        let mut checksums = ChecksumCapabilities::default();
        checksums.ipv4 = for_sending(device.ipv4);
        checksums.udp = for_sending(device.udp);

        token.consume(self.size(), |buffer| match self.ethernet {
            Some(header) => {
                let mut frame = EthernetFrame::new_unchecked(buffer);
                header.emit(&mut frame);
                self.write_packet(frame.payload_mut(), &checksums);
            }
            None => self.write_packet(buffer, &checksums),
        });
    }

    fn write_packet(&self, buffer: &mut [u8], checksums: &ChecksumCapabilities) {
        let ip = Ipv4Repr {
            src_addr: *self.source.ip(),
            dst_addr: *self.destination.ip(),
            next_header: IpProtocol::Udp,
            payload_len: UDP_HEADER_LEN + self.payload.len(),
            hop_limit: HOP_LIMIT,
        };
        let mut packet = Ipv4Packet::new_unchecked(buffer);
        ip.emit(&mut packet, checksums);

        let udp = UdpRepr { src_port: self.source.port(), dst_port: self.destination.port() };
        udp.emit(
            &mut UdpPacket::new_unchecked(packet.payload_mut()),
            &ip.src_addr.into(),
            &ip.dst_addr.into(),
            self.payload.len(),
            |payload| payload.copy_from_slice(self.payload),
            checksums,
        );
    }
}

/// Broadcasts an ARP request for `target`.
pub(super) fn send_arp_request(token: impl TxToken, own_hardware: EthernetAddress, own: Ipv4Addr, target: Ipv4Addr) {
    let header =
        EthernetRepr { src_addr: own_hardware, dst_addr: EthernetAddress::BROADCAST, ethertype: EthernetProtocol::Arp };
    let request = ArpRepr::EthernetIpv4 {
        operation: ArpOperation::Request,
        source_hardware_addr: own_hardware,
        source_protocol_addr: own,
        target_hardware_addr: EthernetAddress([0; 6]),
        target_protocol_addr: target,
    };

    token.consume(FRAME_SIZE_MIN, |buffer| {
        buffer.fill(0);
        let mut frame = EthernetFrame::new_unchecked(buffer);
        header.emit(&mut frame);
        request.emit(&mut ArpPacket::new_unchecked(frame.payload_mut()));
    });
}

/// Leaves a checksum to a device that computes it itself.
const fn for_sending(checksum: Checksum) -> phy::Checksum {
    match checksum {
        Checksum::Both | Checksum::Tx => phy::Checksum::Tx,
        Checksum::Rx | Checksum::None => phy::Checksum::None,
    }
}
