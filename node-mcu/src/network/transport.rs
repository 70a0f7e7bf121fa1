//! The socket of a node, and the addresses of its peers.
//!
//! A board cannot resolve names, and its settings do not list members that were added later. So it sends to such a
//! member at the address from which the member's latest fresh datagram came. Servers know the addresses of all
//! members, and so they speak first. Of two boards, the newer one must have the older one in its settings.
//!
//! A handshake request from elsewhere may be a recording, or the member may have restarted there. So the board keeps
//! its route, and sends its handshakes to both addresses. Only the real member can answer with a fresh datagram.
//!
//! After the board's restart, such a member's datagrams are refused until a handshake, and the member asks for one only
//! after several election timeouts. So until then the board believes a refused datagram, and sends its own request to
//! that source. A forger can delay the handshake with that, but gains nothing else.

use core::{
    cell::RefCell,
    future::poll_fn,
    net::{IpAddr, Ipv4Addr, SocketAddrV4},
    task::Poll,
};

use embassy_net::{
    IpEndpoint, Stack,
    udp::{BindError, PacketMetadata, UdpSocket},
};
use heapless::Vec;
use symphony_raft::{KnownPeer, NodeId, secure::Envelope};

use super::outbox::{Interface, Outbox};
use crate::{
    capacity::{DATAGRAM_SIZE, PEERS_MAX},
    log,
};

/// The number of received datagrams that can wait for the node.
const RECEIVED_MAX: usize = 8;

/// The room for a request for a handshake, in bytes.
const REQUEST_SIZE_MAX: usize = 96;

/// The memory of a [`Transport`].
pub(crate) struct Buffers {
    metadata: [PacketMetadata; RECEIVED_MAX],
    payload: [u8; RECEIVED_MAX * DATAGRAM_SIZE],
    routes: [Route; PEERS_MAX],
}

impl Buffers {
    pub(crate) const fn new() -> Self {
        Self {
            metadata: [PacketMetadata::EMPTY; RECEIVED_MAX],
            payload: [0; RECEIVED_MAX * DATAGRAM_SIZE],
            routes: [Route::UNUSED; PEERS_MAX],
        }
    }
}

/// The source of a peer's address.
#[derive(Clone, Copy)]
pub(crate) enum Evidence {
    /// Anybody can have made it.
    RefusedDatagram,
    /// The peer has made it, but anybody can have recorded it.
    AuthenticDatagram,
    FreshDatagram,
    Settings,
}

/// Where the datagrams for a peer go.
#[derive(Clone, Copy)]
enum Address {
    Unknown,
    /// The source of the latest datagram, while none was fresh.
    Claimed(SocketAddrV4),
    /// The source of the latest fresh datagram, and that of a later one from elsewhere that was not fresh.
    Proved {
        at: SocketAddrV4,
        claimed: Option<SocketAddrV4>,
    },
    Configured(SocketAddrV4),
}

impl Address {
    fn after(self, source: SocketAddrV4, evidence: Evidence) -> Self {
        match (self, evidence) {
            (_, Evidence::Settings) => Self::Configured(source),
            (Self::Configured(_), _) | (Self::Proved { .. }, Evidence::RefusedDatagram) => self,
            (_, Evidence::FreshDatagram) => Self::Proved { at: source, claimed: None },
            (Self::Proved { at, .. }, Evidence::AuthenticDatagram) => {
                Self::Proved { at, claimed: Some(source).filter(|source| *source != at) }
            }
            (Self::Unknown | Self::Claimed(_), _) => Self::Claimed(source),
        }
    }

    const fn destination(self) -> Option<SocketAddrV4> {
        match self {
            Self::Unknown => None,
            Self::Claimed(at) | Self::Proved { at, .. } | Self::Configured(at) => Some(at),
        }
    }
}

struct Route {
    peer: Option<NodeId>,
    address: Address,
    /// The latest datagram while there is no address. The node would repeat it only after a backoff.
    unsent: Vec<u8, REQUEST_SIZE_MAX>,
}

impl Route {
    const UNUSED: Self = Self { peer: None, address: Address::Unknown, unsent: Vec::new() };
}

pub(crate) struct Transport<'d> {
    stack: Stack<'d>,
    /// The address at which the members expect this node.
    own: SocketAddrV4,
    receiver: UdpSocket<'d>,
    outbox: &'d RefCell<Outbox>,
    routes: &'d mut [Route; PEERS_MAX],
}

impl<'d> Transport<'d> {
    /// Opens a socket at the port of `own`.
    pub(crate) fn open(
        stack: Stack<'d>,
        buffers: &'d mut Buffers,
        outbox: &'d RefCell<Outbox>,
        own: SocketAddrV4,
        mut peers: impl Iterator<Item = (NodeId, SocketAddrV4)>,
    ) -> Result<Self, BindError> {
        let Buffers { metadata, payload, routes } = buffers;
        let mut receiver = UdpSocket::new(stack, metadata, payload, &mut [], &mut []);
        receiver.bind(own.port())?;

        routes.fill_with(|| match peers.next() {
            Some((id, address)) => Route { peer: Some(id), address: Address::Configured(address), ..Route::UNUSED },
            None => Route::UNUSED,
        });
        Ok(Self { stack, own, receiver, outbox, routes })
    }

    /// Takes over the stack's address and gateway, which DHCP can change at any time. Returns whether the members
    /// expect this node at another address.
    ///
    /// The caller polls this. [`Stack::wait_config_up`] has room for one waker, and the application may need that.
    pub(crate) fn update_interface(&self) -> bool {
        let port = self.own.port();
        let config = self.stack.config_v4();
        let interface = config.map(|config| Interface { network: config.address, gateway: config.gateway, port });
        let has_changed = self.outbox.borrow_mut().set_interface(interface);

        let unexpected = interface.map(|interface| interface.network.address()).filter(|host| host != self.own.ip());
        if has_changed && let Some(host) = unexpected {
            log::warn!("this board is at {}, but the members expect it at {}", host, self.own.ip());
        }
        unexpected.is_some()
    }

    /// Records where the members expect this node from now on.
    pub(crate) const fn set_own_host(&mut self, host: Ipv4Addr) {
        self.own.set_ip(host);
    }

    /// Returns whether node `id` is configured at another address than `source`.
    pub(crate) fn is_elsewhere(&self, id: NodeId, source: SocketAddrV4) -> bool {
        let route = self.routes.iter().find(|route| route.peer == Some(id));
        route.is_some_and(|route| matches!(route.address, Address::Configured(at) if at != source))
    }

    /// Waits for a datagram, and returns the part of `buffer` that it takes up, and its source.
    pub(crate) async fn receive<'b>(&self, buffer: &'b mut [u8; DATAGRAM_SIZE]) -> (&'b mut [u8], SocketAddrV4) {
        loop {
            self.arrival().await;
            // The only error is a datagram that is longer than any of a node.
            if let Ok((length, source)) = self.receiver.recv_from(buffer).await
                && let IpAddr::V4(host) = source.endpoint.addr.into()
            {
                return (buffer.get_mut(..length).unwrap_or_default(), SocketAddrV4::new(host, source.endpoint.port));
            }
        }
    }

    /// Records an address of node `id`.
    pub(crate) fn learn(&mut self, id: NodeId, source: SocketAddrV4, evidence: Evidence, peers: &[KnownPeer]) {
        let Some(route) = self.route_to(id, peers) else { return };
        let before = route.address.destination();
        route.address = route.address.after(source, evidence);
        if before.is_some() {
            return;
        }

        log::info!("{} is at {}", id, IpEndpoint::from(source));
        let unsent = core::mem::take(&mut route.unsent);
        if !unsent.is_empty() {
            self.send(id, &unsent, peers);
        }
    }

    /// Sends a datagram, as soon as the peer's addresses are known.
    pub(crate) fn send(&mut self, to: NodeId, datagram: &[u8], peers: &[KnownPeer]) {
        let Some(route) = self.route_to(to, peers) else { return };
        let address = route.address;
        let Some(destination) = address.destination() else {
            route.unsent = Vec::from_slice(datagram).unwrap_or_default();
            return;
        };

        let mut outbox = self.outbox.borrow_mut();
        outbox.push(to, destination, datagram);
        if let Address::Proved { claimed: Some(claimed), .. } = address
            && Envelope::read(datagram).is_ok_and(|envelope| envelope.handshake.is_some())
        {
            outbox.push(to, claimed, datagram);
        }
    }

    /// Waits until a datagram can be read.
    ///
    /// Each poll of a socket wakes the network stack, which may run in this task. So the socket is polled only once, to
    /// register the waker. Otherwise the task would wake itself for ever, and the processor would never sleep.
    async fn arrival(&self) {
        let mut is_registered = false;
        poll_fn(|context| {
            if is_registered && !self.receiver.may_recv() {
                return Poll::Pending;
            }
            is_registered = true;
            self.receiver.poll_recv_ready(context)
        })
        .await;
    }

    /// Returns the route to a node. A new node gets an unused one, one that none of `peers` uses, or else one without
    /// an address.
    fn route_to(&mut self, id: NodeId, peers: &[KnownPeer]) -> Option<&mut Route> {
        if let Some(index) = self.routes.iter().position(|route| route.peer == Some(id)) {
            return self.routes.get_mut(index);
        }
        let unused = self.routes.iter().position(|route| route.peer.is_none());
        // The search begins at the end, where the routes without a configured address are.
        let free = self.routes.iter().rposition(|route| !peers.iter().any(|peer| route.peer == Some(peer.id)));
        let index =
            unused.or(free).or_else(|| self.routes.iter().position(|route| route.address.destination().is_none()))?;
        let route = self.routes.get_mut(index)?;
        *route = Route { peer: Some(id), ..Route::UNUSED };
        Some(route)
    }
}
