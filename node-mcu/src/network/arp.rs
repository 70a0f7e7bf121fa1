//! The hardware addresses of peers and of the gateway (RFC 826).

use core::net::Ipv4Addr;

use embassy_time::{Duration, Instant};
use heapless::Vec;
use smoltcp::wire::{ArpPacket, ArpRepr, EthernetAddress, EthernetFrame, EthernetProtocol, Ipv4Packet};

use super::outbox::QUEUED_MAX;

/// The shortest time between two requests for one address (RFC 1122, section 2.3.2.1).
const REQUEST_INTERVAL: Duration = Duration::from_secs(1);

/// The silence after which an address is requested again. It stays in use meanwhile, so no heartbeat waits.
const STALE_AFTER: Duration = Duration::from_secs(30);

/// The silence after which an address is no longer used.
const EXPIRED_AFTER: Duration = Duration::from_secs(60);

/// The hosts that the node sends to. Frames of other hosts add no entry, so they cannot displace a peer.
pub(super) struct Cache {
    /// With less room, waiting datagrams would displace one another, and send a request each time.
    neighbors: Vec<Neighbor, QUEUED_MAX>,
}

pub(super) struct Neighbor {
    address: Ipv4Addr,
    hardware: Option<EthernetAddress>,
    heard_at: Instant,
    used_at: Instant,
    may_request_at: Instant,
}

impl Cache {
    pub(super) const fn new() -> Self {
        Self { neighbors: Vec::new() }
    }

    /// Returns the entry of a host. In a full cache, a new entry replaces the least recently used one.
    pub(super) fn entry(&mut self, address: Ipv4Addr, now: Instant) -> Option<&mut Neighbor> {
        if self.find(address).is_none() {
            let new = Neighbor { address, hardware: None, heard_at: now, used_at: now, may_request_at: now };
            if let Err(new) = self.neighbors.push(new) {
                *self.neighbors.iter_mut().min_by_key(|neighbor| neighbor.used_at)? = new;
            }
        }

        let neighbor = self.find(address)?;
        neighbor.used_at = now;
        Some(neighbor)
    }

    /// Learns from a received frame. An ARP packet sets its sender's address, and an IP packet only confirms it.
    pub(super) fn observe(&mut self, frame: &[u8]) {
        let Ok(frame) = EthernetFrame::new_checked(frame) else { return };
        if frame.ethertype() == EthernetProtocol::Arp
            && let Ok(packet) = ArpPacket::new_checked(frame.payload())
            && let Ok(ArpRepr::EthernetIpv4 { source_protocol_addr, source_hardware_addr, .. }) =
                ArpRepr::parse(&packet)
            && source_hardware_addr.is_unicast()
            && let Some(neighbor) = self.find(source_protocol_addr)
        {
            neighbor.hardware = Some(source_hardware_addr);
            neighbor.heard_at = Instant::now();
        }

        if frame.ethertype() == EthernetProtocol::Ipv4
            && let Ok(packet) = Ipv4Packet::new_checked(frame.payload())
            && let Some(neighbor) = self.find(packet.src_addr())
            && neighbor.hardware == Some(frame.src_addr())
        {
            neighbor.heard_at = Instant::now();
        }
    }

    /// Lets recent requests be repeated at once.
    pub(super) fn forget_requests(&mut self) {
        for neighbor in &mut self.neighbors {
            neighbor.may_request_at = Instant::MIN;
        }
    }

    /// Returns the next time at which a request may be repeated.
    pub(super) fn next_request(&self, now: Instant) -> Option<Instant> {
        self.neighbors.iter().map(|neighbor| neighbor.may_request_at).filter(|time| *time > now).min()
    }

    fn find(&mut self, address: Ipv4Addr) -> Option<&mut Neighbor> {
        self.neighbors.iter_mut().find(|neighbor| neighbor.address == address)
    }
}

impl Neighbor {
    pub(super) fn hardware(&self, now: Instant) -> Option<EthernetAddress> {
        self.hardware.filter(|_| now < self.heard_at + EXPIRED_AFTER)
    }

    pub(super) fn is_request_due(&self, now: Instant) -> bool {
        let is_fresh = self.hardware.is_some() && now < self.heard_at + STALE_AFTER;
        !is_fresh && now >= self.may_request_at
    }

    pub(super) fn record_request(&mut self, now: Instant) {
        self.may_request_at = now + REQUEST_INTERVAL;
    }
}
