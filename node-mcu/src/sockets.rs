//! The sockets of a node.
//!
//! One socket receives all datagrams. Each peer has its own socket for sending, with room for one datagram. The network
//! stack holds a datagram back while it resolves the peer's hardware address, so with a shared socket a peer that is
//! switched off would hold back datagrams to the others.
//!
//! A board cannot resolve names, and its settings do not list members that were added later. So it sends to such a
//! member at the address from which the member's latest authentic datagram came. Servers know the addresses of all
//! members, and so they speak first. Of two boards, the newer one must have the older one in its settings.

use core::{
    future::poll_fn,
    task::{Context, Poll, Waker},
};

use embassy_net::{
    IpEndpoint, Stack,
    udp::{BindError, PacketMetadata, RecvError, UdpSocket},
};
use heapless::Vec;
use symphony_raft::{KnownPeer, NodeId};

use crate::capacity::{DATAGRAM_SIZE, PEERS_MAX};

/// The largest number of sockets of a node.
pub(crate) const SOCKETS_MAX: usize = 1 + PEERS_MAX;

/// The number of received datagrams that can wait for the node.
const RECEIVED_MAX: usize = 8;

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

/// A socket for sending, and the peer that it is used for.
struct Link<'a> {
    peer: Option<(NodeId, IpEndpoint)>,
    /// The address is from the settings, so datagrams do not change it.
    is_configured: bool,
    socket: UdpSocket<'a>,
}

impl Link<'_> {
    fn is_for(&self, id: NodeId) -> bool {
        self.peer.is_some_and(|(peer, _)| peer == id)
    }
}

pub(crate) struct Sockets<'a> {
    receiver: UdpSocket<'a>,
    links: Vec<Link<'a>, PEERS_MAX>,
}

impl<'a> Sockets<'a> {
    /// Opens all sockets at `port`.
    ///
    /// # Errors
    /// [`BindError`].
    pub(crate) fn open(
        stack: Stack<'a>,
        buffers: &'a mut Buffers,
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
            let peer = peers.get(index).copied();
            Ok(Link { peer, is_configured: peer.is_some(), socket })
        });
        Ok(Self { receiver, links: links.collect::<Result<_, _>>()? })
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

    /// Records the source of an authentic datagram from node `id`. A new node gets a socket that none of `peers` uses.
    pub(crate) fn learn(&mut self, id: NodeId, source: IpEndpoint, peers: &[KnownPeer]) {
        let is_free = |link: &Link<'_>| !peers.iter().any(|peer| link.is_for(peer.id));
        if let Some(link) = self.links.iter_mut().find(|link| link.is_for(id)) {
            if !link.is_configured {
                link.peer = Some((id, source));
            }
        // The search begins at the end, where the sockets without a configured address are.
        } else if let Some(link) = self.links.iter_mut().rfind(|link| is_free(link)) {
            defmt::info!("{} is at {}", id, source);
            (link.peer, link.is_configured) = (Some((id, source)), false);
        }
    }

    /// Sends a datagram. Drops it if the stack still holds back the previous one to this peer.
    pub(crate) fn send(&self, to: NodeId, datagram: &[u8]) {
        let Some(Link { peer: Some((_, address)), socket, .. }) = self.links.iter().find(|link| link.is_for(to)) else {
            return;
        };
        let mut context = Context::from_waker(Waker::noop());
        if !matches!(socket.poll_send_to(datagram, *address, &mut context), Poll::Ready(Ok(()))) {
            defmt::trace!("dropped a datagram to {}", to);
        }
    }
}
