//! Datagrams on their way from the node to the network device.

use core::{
    net::{Ipv4Addr, SocketAddrV4},
    task::Waker,
};

use embassy_net::Ipv4Cidr;
use embassy_sync::waitqueue::WakerRegistration;
use embassy_time::{Duration, Instant};
use heapless::Vec;
use symphony_raft::NodeId;

use crate::capacity::{DATAGRAM_SIZE, PEERS_MAX};

/// One datagram for each peer, and a second one that follows before the stack has run.
pub(super) const QUEUED_MAX: usize = PEERS_MAX + 1;

/// The time after which a datagram is dropped. That ends the ARP requests for a member that was removed.
const DATAGRAM_LIFETIME: Duration = Duration::from_secs(60);

pub(crate) struct Outbox {
    datagrams: Vec<Datagram, QUEUED_MAX>,
    /// None while the stack has no address.
    interface: Option<Interface>,
    stack: WakerRegistration,
}

/// The node's place in the network.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Interface {
    pub(super) network: Ipv4Cidr,
    pub(super) gateway: Option<Ipv4Addr>,
    pub(super) port: u16,
}

pub(super) struct Datagram {
    pub(super) destination: SocketAddrV4,
    pub(super) payload: Vec<u8, DATAGRAM_SIZE>,
    peer: NodeId,
    expires_at: Instant,
    lacks_address: bool,
}

/// Why a datagram stays in the outbox.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Delay {
    /// The stack's own address, the gateway or a hardware address is unknown.
    NoAddress,
    DeviceBusy,
}

impl Outbox {
    pub(crate) const fn new() -> Self {
        Self { datagrams: Vec::new(), interface: None, stack: WakerRegistration::new() }
    }

    /// Queues a datagram. It replaces those to the same peer that wait for an address, because they are out of date.
    pub(super) fn push(&mut self, peer: NodeId, destination: SocketAddrV4, payload: &[u8]) {
        let Ok(payload) = Vec::from_slice(payload) else { return };
        self.datagrams.retain(|queued| !(queued.peer == peer && queued.lacks_address));
        if self.datagrams.is_full() {
            let least_useful = self.datagrams.iter().position(|queued| queued.lacks_address).unwrap_or(0);
            self.datagrams.remove(least_useful);
        }

        let expires_at = Instant::now() + DATAGRAM_LIFETIME;
        // There is room now.
        let _ = self.datagrams.push(Datagram { destination, payload, peer, expires_at, lacks_address: false });
        self.stack.wake();
    }

    /// Sets the interface, and returns whether it has changed.
    pub(super) fn set_interface(&mut self, interface: Option<Interface>) -> bool {
        let has_changed = self.interface != interface;
        if has_changed {
            self.interface = interface;
            self.stack.wake();
        }
        has_changed
    }

    /// Registers the task of the stack, which is woken when there is more to send.
    pub(super) fn register(&mut self, waker: &Waker) {
        self.stack.register(waker);
    }

    /// Offers each datagram to `send`, oldest first, and keeps the delayed ones.
    pub(super) fn drain(&mut self, now: Instant, mut send: impl FnMut(Interface, &Datagram) -> Result<(), Delay>) {
        let mut is_device_busy = false;
        self.datagrams.retain_mut(|datagram| {
            if now >= datagram.expires_at {
                return false;
            }
            // The device may be ready again by now, but a later datagram must not overtake.
            if is_device_busy {
                return true;
            }

            let result = self.interface.map_or(Err(Delay::NoAddress), |interface| send(interface, datagram));
            datagram.lacks_address = result == Err(Delay::NoAddress);
            is_device_busy = result == Err(Delay::DeviceBusy);
            result.is_err()
        });
    }
}

impl Interface {
    /// Returns the host itself if it is in the node's network, and otherwise the gateway.
    pub(super) fn next_hop(&self, host: Ipv4Addr) -> Option<Ipv4Addr> {
        if self.network.contains_addr(&host) { Some(host) } else { self.gateway }
    }
}
