//! The sockets of a node.
//!
//! One socket receives all datagrams. Each peer has its own socket for sending, with room for one datagram. The network
//! stack holds a datagram back while it resolves the peer's hardware address, so with a shared socket a peer that is
//! switched off would hold back datagrams to the others. For the same reason, [`crate::arp`] resolves the addresses.
//!
//! A board cannot resolve names, and its settings do not list members that were added later. So it sends to such a
//! member at the address from which the member's latest authentic datagram came. Servers know the addresses of all
//! members, and so they speak first. Of two boards, the newer one must have the older one in its settings.
//!
//! After the board's restart, such a member's datagrams are refused until a handshake, and the member asks for one only
//! after several election timeouts. So until then the board believes a refused datagram, and sends its own request to
//! that source. A forger can delay the handshake with that, but gains nothing else.

use core::{
    future::poll_fn,
    task::{Context, Poll, Waker},
};

use embassy_futures::yield_now;
use embassy_net::{
    IpAddress, IpEndpoint, Stack,
    udp::{BindError, PacketMetadata, RecvError, UdpSocket},
};
use heapless::Vec;
use symphony_raft::{KnownPeer, NodeId};

use crate::{
    arp::Requests,
    capacity::{DATAGRAM_SIZE, PEERS_MAX},
};

/// The largest number of sockets of a node.
pub(crate) const SOCKETS_MAX: usize = 1 + PEERS_MAX;

/// The number of received datagrams that can wait for the node.
const RECEIVED_MAX: usize = 8;

/// The room for a request for a handshake, in bytes.
const REQUEST_SIZE_MAX: usize = 96;

/// The memory of the sockets.
#[derive(Debug)]
pub(crate) struct Buffers {
    receive: Buffer<RECEIVED_MAX, { RECEIVED_MAX * DATAGRAM_SIZE }>,
    send: [Buffer<1, DATAGRAM_SIZE>; PEERS_MAX],
}

#[derive(Debug)]
struct Buffer<const DATAGRAMS: usize, const BYTES: usize> {
    metadata: [PacketMetadata; DATAGRAMS],
    payload: [u8; BYTES],
}

impl<const DATAGRAMS: usize, const BYTES: usize> Buffer<DATAGRAMS, BYTES> {
    const EMPTY: Self = Self { metadata: [PacketMetadata::EMPTY; DATAGRAMS], payload: [0; BYTES] };
}

impl Buffers {
    pub(crate) const fn new() -> Self {
        Self { receive: Buffer::EMPTY, send: [Buffer::EMPTY; PEERS_MAX] }
    }
}

/// The source of a peer's address. It is replaced only by one from the same source or a later one in this list.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Evidence {
    RefusedDatagram,
    AuthenticDatagram,
    Settings,
}

/// A socket for sending, and the peer that it is used for.
struct Link<'a> {
    peer: Option<NodeId>,
    address: Option<(IpEndpoint, Evidence)>,
    /// The latest datagram while there is no address. The node would repeat it only after a backoff.
    unsent: Vec<u8, REQUEST_SIZE_MAX>,
    socket: UdpSocket<'a>,
}

impl Link<'_> {
    /// Queues a datagram. It replaces the previous one, if that still waits.
    fn queue(&mut self, datagram: &[u8]) {
        let Some((address, _)) = self.address else {
            self.unsent = Vec::from_slice(datagram).unwrap_or_default();
            return;
        };
        // The previous one is out of date, and may wait for an address at which nobody will ever answer.
        if !self.socket.may_send() {
            let endpoint = self.socket.endpoint();
            self.socket.close();
            // Only an open socket and the port 0 are refused.
            let _ = self.socket.bind(endpoint);
        }
        let mut context = Context::from_waker(Waker::noop());
        if !matches!(self.socket.poll_send_to(datagram, address, &mut context), Poll::Ready(Ok(()))) {
            defmt::trace!("dropped a datagram to {}", address);
        }
    }
}

pub(crate) struct Sockets<'a> {
    receiver: UdpSocket<'a>,
    links: Vec<Link<'a>, PEERS_MAX>,
    requests: &'a Requests,
}

impl<'a> Sockets<'a> {
    /// Opens all sockets at `port`.
    ///
    /// # Errors
    /// [`BindError`].
    pub(crate) fn open(
        stack: Stack<'a>,
        buffers: &'a mut Buffers,
        requests: &'a Requests,
        port: u16,
        peers: &Vec<(NodeId, IpEndpoint), PEERS_MAX>,
    ) -> Result<Self, BindError> {
        let Buffers { receive, send } = buffers;
        // The stack passes a datagram to the first socket that was bound to its port, so this one must be the receiver.
        let mut receiver = UdpSocket::new(stack, &mut receive.metadata, &mut receive.payload, &mut [], &mut []);
        receiver.bind(port)?;
        let links = send.iter_mut().enumerate().map(|(index, buffer)| {
            let mut socket = UdpSocket::new(stack, &mut [], &mut [], &mut buffer.metadata, &mut buffer.payload);
            socket.bind(port)?;
            let (peer, address) = peers.get(index).map(|&(id, address)| (id, (address, Evidence::Settings))).unzip();
            Ok(Link { peer, address, unsent: Vec::new(), socket })
        });
        Ok(Self { receiver, links: links.collect::<Result<_, _>>()?, requests })
    }

    /// Waits for a datagram, and returns the part of `buffer` that it takes up, and its source.
    pub(crate) async fn receive<'b>(&self, buffer: &'b mut [u8; DATAGRAM_SIZE]) -> (&'b mut [u8], IpEndpoint) {
        loop {
            self.arrival().await;
            match self.receiver.recv_from(buffer).await {
                Ok((length, source)) => return (buffer.get_mut(..length).unwrap_or_default(), source.endpoint),
                // It is longer than any datagram of a node.
                Err(RecvError::Truncated) => {}
            }
        }
    }

    /// Waits until a datagram can be read.
    ///
    /// Each poll of a socket wakes the network stack, which runs in this task. So the socket is polled only once, to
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

    /// Records the source of a datagram from node `id`.
    pub(crate) async fn learn(&mut self, id: NodeId, source: IpEndpoint, evidence: Evidence, peers: &[KnownPeer]) {
        let Some(link) = self.link_for(id, peers) else { return };
        if link.address.is_none_or(|(_, known)| known <= evidence) {
            if link.address.replace((source, evidence)).is_none() {
                defmt::info!("{} is at {}", id, source);
            }
            let unsent = core::mem::take(&mut link.unsent);
            if !unsent.is_empty() {
                self.send(id, &unsent, peers).await;
            }
        }
    }

    /// Sends a datagram, as soon as the peer's addresses are known.
    pub(crate) async fn send(&mut self, to: NodeId, datagram: &[u8], peers: &[KnownPeer]) {
        if let Some(link) = self.link_for(to, peers) {
            link.queue(datagram);
            // The stack runs in this task.
            yield_now().await;
        }
    }

    /// Asks for the hardware addresses that datagrams wait for, and returns whether there are any.
    pub(crate) fn resolve_waiting(&self) -> bool {
        let mut is_any = false;
        for link in self.links.iter().filter(|link| !link.socket.may_send()) {
            if let Some((IpEndpoint { addr: IpAddress::Ipv4(host), .. }, _)) = link.address {
                self.requests.resolve(host);
                is_any = true;
            }
        }
        is_any
    }

    /// Returns the link of a node. A new node gets one that none of `peers` uses, or else one without an address.
    fn link_for(&mut self, id: NodeId, peers: &[KnownPeer]) -> Option<&mut Link<'a>> {
        if let Some(index) = self.links.iter().position(|link| link.peer == Some(id)) {
            return self.links.get_mut(index);
        }
        // The search begins at the end, where the sockets without a configured address are.
        let free = self.links.iter().rposition(|link| !peers.iter().any(|peer| link.peer == Some(peer.id)));
        let index = free.or_else(|| self.links.iter().position(|link| link.address.is_none()))?;
        let link = self.links.get_mut(index)?;
        (link.peer, link.address, link.unsent) = (Some(id), None, Vec::new());
        Some(link)
    }
}
