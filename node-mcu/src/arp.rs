//! ARP requests for every host that the board waits for.
//!
//! smoltcp sends one request a second for the whole interface, always for the first socket that waits. A member that is
//! switched off would use them all up, and the board would never find the others. So the driver is wrapped, and sends
//! further requests. The stack learns from their replies as from any other.

use core::{cell::RefCell, net::Ipv4Addr, task::Context};

use embassy_net::{
    Ipv4Cidr,
    driver::{Capabilities, Driver, HardwareAddress, LinkState, RxToken, TxToken},
};
use embassy_time::{Duration, Instant};
use heapless::Vec;

use crate::capacity::PEERS_MAX;

/// The shortest time between two requests for one address (RFC 1122, section 2.3.2.1).
const INTERVAL: Duration = Duration::from_secs(1);

/// The addresses that are asked for in one [`INTERVAL`]: all peers, and one host that pings.
const REQUESTS_MAX: usize = PEERS_MAX + 1;

/// An Ethernet frame without its checksum has at least this size.
const FRAME_SIZE: usize = 60;

/// The EtherType of ARP; then Ethernet, IPv4, the sizes of their addresses, and "request" (RFC 826).
const REQUEST: [u8; 10] = [0x08, 0x06, 0x00, 0x01, 0x08, 0x00, 6, 4, 0x00, 0x01];

/// The requests that are due, or were sent recently.
pub(crate) struct Requests {
    own: Ipv4Cidr,
    gateway: Option<Ipv4Addr>,
    recent: RefCell<Vec<Request, REQUESTS_MAX>>,
}

struct Request {
    target: Ipv4Addr,
    sent_at: Option<Instant>,
    is_for_ping: bool,
}

impl Requests {
    pub(crate) const fn new(own: Ipv4Cidr, gateway: Option<Ipv4Addr>) -> Self {
        Self { own, gateway, recent: RefCell::new(Vec::new()) }
    }

    /// Asks for the hardware address of a peer, or of the gateway to it, when the stack runs next.
    pub(crate) fn resolve(&self, host: Ipv4Addr) {
        self.add(host, false);
    }

    fn add(&self, host: Ipv4Addr, is_for_ping: bool) {
        let Some(target) = (if self.own.contains_addr(&host) { Some(host) } else { self.gateway }) else { return };
        let mut recent = self.recent.borrow_mut();
        recent.retain(|request| request.sent_at.is_none_or(|sent_at| sent_at.elapsed() < INTERVAL));
        // Strangers must not take the places of peers.
        if is_for_ping && recent.iter().any(|request| request.is_for_ping) {
            return;
        }
        if recent.iter().all(|request| request.target != target) {
            // If there is no room, the node's next datagram asks again.
            let _ = recent.push(Request { target, sent_at: None, is_for_ping });
        }
    }
}

/// A network driver that also sends [`Requests`].
pub(crate) struct Resolving<'a, D> {
    driver: D,
    requests: &'a Requests,
    is_link_up: bool,
}

impl<'a, D: Driver> Resolving<'a, D> {
    pub(crate) const fn new(driver: D, requests: &'a Requests) -> Self {
        Self { driver, requests, is_link_up: false }
    }

    /// Sends the requests that are due. After the link was down, it repeats the recent ones, which were lost.
    fn send_requests(&mut self, context: &mut Context<'_>, was_link_down: bool) {
        let HardwareAddress::Ethernet(own_hardware) = self.driver.hardware_address() else { return };
        let own = self.requests.own.address().octets();
        let mut recent = self.requests.recent.borrow_mut();
        for request in recent.iter_mut().filter(|request| request.sent_at.is_none() || was_link_down) {
            let Some(token) = self.driver.transmit(context) else { return };
            let fields: [&[u8]; 7] =
                [&[0xff; 6], &own_hardware, &REQUEST, &own_hardware, &own, &[0; 6], &request.target.octets()];
            token.consume(FRAME_SIZE, |frame| {
                let mut bytes = fields.into_iter().flatten();
                frame.fill_with(|| bytes.next().copied().unwrap_or(0));
            });
            request.sent_at = Some(Instant::now());
        }
    }
}

impl<D: Driver> Driver for Resolving<'_, D> {
    type RxToken<'a>
        = Received<'a, D::RxToken<'a>>
    where
        Self: 'a;
    type TxToken<'a>
        = D::TxToken<'a>
    where
        Self: 'a;

    fn receive(&mut self, context: &mut Context<'_>) -> Option<(Self::RxToken<'_>, Self::TxToken<'_>)> {
        let (token, reply) = self.driver.receive(context)?;
        Some((Received { token, requests: self.requests }, reply))
    }

    fn transmit(&mut self, context: &mut Context<'_>) -> Option<Self::TxToken<'_>> {
        self.driver.transmit(context)
    }

    /// The stack calls this at the end of each run.
    fn link_state(&mut self, context: &mut Context<'_>) -> LinkState {
        let state = self.driver.link_state(context);
        let was_link_up = core::mem::replace(&mut self.is_link_up, state == LinkState::Up);
        self.send_requests(context, self.is_link_up && !was_link_up);
        state
    }

    fn capabilities(&self) -> Capabilities {
        self.driver.capabilities()
    }

    fn hardware_address(&self) -> HardwareAddress {
        self.driver.hardware_address()
    }
}

/// A received frame. The stack drops its reply to a ping if it lacks the hardware address, so that is asked for too.
pub(crate) struct Received<'a, T> {
    token: T,
    requests: &'a Requests,
}

impl<T: RxToken> RxToken for Received<'_, T> {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, process: F) -> R {
        self.token.consume(|frame| {
            if let Some(source) = source_of_icmp(frame) {
                self.requests.add(source, true);
            }
            process(frame)
        })
    }
}

/// Returns the sender of an ICMP packet in an Ethernet frame.
fn source_of_icmp(frame: &[u8]) -> Option<Ipv4Addr> {
    let packet = frame.get(12..)?.strip_prefix(&[0x08, 0x00])?;
    let (protocol, source) = (packet.get(9)?, packet.get(12..)?.first_chunk::<4>()?);
    (*protocol == 1).then(|| Ipv4Addr::from(*source))
}
