//! The wrapper around a network device, which sends the datagrams of a node.

use core::{
    cell::RefCell,
    net::{Ipv4Addr, SocketAddrV4},
    pin::pin,
    task::Context,
};

use embassy_net::driver::{Capabilities, Driver, HardwareAddress, LinkState, RxToken};
use embassy_time::{Instant, Timer};
use smoltcp::wire::{EthernetAddress, EthernetProtocol, EthernetRepr};

use super::{
    arp::Cache,
    frame::{UdpFrame, send_arp_request},
    outbox::{Datagram, Delay, Interface, Outbox},
};
use crate::log;

/// A network device that also sends the datagrams of a node. Pass it to [`embassy_net::new`].
///
/// The stack's frames pass unchanged. The node's go first, so that a bulk transfer delays no heartbeat.
#[must_use = "the node sends nothing unless the stack runs on this device"]
pub struct Device<'d, D> {
    inner: D,
    outbox: &'d RefCell<Outbox>,
    cache: Cache,
    is_link_up: bool,
}

impl<'d, D: Driver> Device<'d, D> {
    pub(crate) const fn new(inner: D, outbox: &'d RefCell<Outbox>) -> Self {
        Self { inner, outbox, cache: Cache::new(), is_link_up: false }
    }

    fn flush(&mut self, context: &mut Context<'_>, now: Instant) {
        let mut outbox = self.outbox.borrow_mut();
        outbox.drain(now, |interface, datagram| self.send(context, now, interface, datagram));
    }

    fn send(
        &mut self,
        context: &mut Context<'_>,
        now: Instant,
        interface: Interface,
        datagram: &Datagram,
    ) -> Result<(), Delay> {
        let frame = UdpFrame {
            ethernet: self.resolve(context, now, interface, *datagram.destination.ip())?,
            source: SocketAddrV4::new(interface.network.address(), interface.port),
            destination: datagram.destination,
            payload: &datagram.payload,
        };
        let capabilities = self.inner.capabilities();
        if frame.size() > capabilities.max_transmission_unit {
            log::warn!("dropped a frame of {} bytes, which exceeds the device's MTU", frame.size());
            return Ok(());
        }

        let token = self.inner.transmit(context).ok_or(Delay::DeviceBusy)?;
        frame.send(token, &capabilities.checksum);
        Ok(())
    }

    /// Returns the Ethernet header for a packet to `host`, if the link needs one. Sends an ARP request when it is due.
    fn resolve(
        &mut self,
        context: &mut Context<'_>,
        now: Instant,
        interface: Interface,
        host: Ipv4Addr,
    ) -> Result<Option<EthernetRepr>, Delay> {
        let src_addr = match self.inner.hardware_address() {
            HardwareAddress::Ethernet(address) => EthernetAddress(address),
            HardwareAddress::Ip => return Ok(None),
            // IEEE 802.15.4 does not carry IPv4.
            _ => return Err(Delay::NoAddress),
        };
        let next_hop = interface.next_hop(host).ok_or(Delay::NoAddress)?;
        let neighbor = self.cache.entry(next_hop, now).ok_or(Delay::NoAddress)?;

        if neighbor.is_request_due(now) {
            let token = self.inner.transmit(context).ok_or(Delay::DeviceBusy)?;
            send_arp_request(token, src_addr, interface.network.address(), next_hop);
            neighbor.record_request(now);
        }

        let dst_addr = neighbor.hardware(now).ok_or(Delay::NoAddress)?;
        Ok(Some(EthernetRepr { src_addr, dst_addr, ethertype: EthernetProtocol::Ipv4 }))
    }
}

impl<D: Driver> Driver for Device<'_, D> {
    type RxToken<'a>
        = Received<'a, D::RxToken<'a>>
    where
        Self: 'a;
    type TxToken<'a>
        = D::TxToken<'a>
    where
        Self: 'a;

    fn receive(&mut self, context: &mut Context<'_>) -> Option<(Self::RxToken<'_>, Self::TxToken<'_>)> {
        self.flush(context, Instant::now());
        let (token, reply) = self.inner.receive(context)?;
        Some((Received { token, cache: &mut self.cache }, reply))
    }

    fn transmit(&mut self, context: &mut Context<'_>) -> Option<Self::TxToken<'_>> {
        self.flush(context, Instant::now());
        self.inner.transmit(context)
    }

    // The stack calls this at the end of each run, so it also arranges the next one.
    fn link_state(&mut self, context: &mut Context<'_>) -> LinkState {
        let state = self.inner.link_state(context);
        let was_link_up = core::mem::replace(&mut self.is_link_up, state == LinkState::Up);
        if self.is_link_up && !was_link_up {
            self.cache.forget_requests();
        }

        let now = Instant::now();
        self.flush(context, now);

        self.outbox.borrow_mut().register(context.waker());
        // Polling a timer once schedules a wake-up at its time, even though the timer is dropped.
        if let Some(time) = self.cache.next_request(now)
            && pin!(Timer::at(time)).poll(context).is_ready()
        {
            context.waker().wake_by_ref();
        }
        state
    }

    fn capabilities(&self) -> Capabilities {
        self.inner.capabilities()
    }

    fn hardware_address(&self) -> HardwareAddress {
        self.inner.hardware_address()
    }
}

/// A received frame, which the ARP cache reads before the stack does.
pub struct Received<'a, T> {
    token: T,
    cache: &'a mut Cache,
}

impl<T: RxToken> RxToken for Received<'_, T> {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, process: F) -> R {
        self.token.consume(|frame| {
            self.cache.observe(frame);
            process(frame)
        })
    }
}
