//! The datagrams of a node, on a network stack that it shares with other sockets.
//!
//! Datagrams arrive through an ordinary UDP socket, but cannot leave through one. smoltcp holds a socket back while its
//! first datagram lacks a hardware address. It also sends only one ARP request a second for the whole interface, for
//! the first socket that waits. So a member that is switched off would silence the node, and keep all later sockets
//! from finding their hosts.
//!
//! Instead, [`transport`] puts datagrams into an [`outbox`]. A wrapper around the network [`device`] sends them, with
//! hardware addresses from an [`arp`] cache of its own. The stack never waits for a member.
//!
//! smoltcp forgets the hardware address of a silent host after 60 s, so that is when a plain loop would lose its
//! leader. With the wrapper, a dead member costs one more broadcast a second, and other frames pass unchanged.

mod arp;
pub(crate) mod device;
mod frame;
pub(crate) mod outbox;
pub(crate) mod transport;
