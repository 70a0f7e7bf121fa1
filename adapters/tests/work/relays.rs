//! UDP relays on the loopback interface, so that a test can cut the link between two nodes.
//!
//! Each node has a relay socket as its address for each other node. A datagram from 1 to 2 enters at 1's socket for 2,
//! and leaves from 2's socket for 1. So it comes from the configured address, and raises no alarm about a changed one.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    rc::Rc,
};

use symphony_raft::DATAGRAM_SIZE_MAX;
use tokio::{
    net::UdpSocket,
    task::{JoinSet, spawn_local},
    time::sleep,
};

use crate::drivers::{Dice, Quality};

/// A sender and a receiver.
type Link = (u16, u16);

pub(crate) struct Relays {
    /// The socket to which the sender addresses its datagrams for the receiver.
    sockets: BTreeMap<Link, Rc<UdpSocket>>,
    cuts: Rc<RefCell<BTreeSet<Link>>>,
    qualities: Rc<RefCell<BTreeMap<Link, Quality>>>,
    tasks: JoinSet<()>,
}

impl Relays {
    /// Connects the nodes that listen at `addresses`. It needs a [`tokio::task::LocalSet`].
    pub(crate) async fn new(addresses: &BTreeMap<u16, String>) -> Self {
        let mut relays =
            Self { sockets: BTreeMap::new(), cuts: Rc::default(), qualities: Rc::default(), tasks: JoinSet::new() };
        let listens: BTreeMap<u16, SocketAddr> =
            addresses.iter().map(|(id, address)| (*id, address.parse().unwrap())).collect();

        for (from, listen) in &listens {
            for to in listens.keys().filter(|to| *to != from) {
                // A socket at the nodes' own host could take the port of a node that is switched off.
                let host = if listen.is_ipv4() { "127.0.0.1:0" } else { "[::1]:0" };
                relays.sockets.insert((*from, *to), Rc::new(UdpSocket::bind(host).await.unwrap()));
            }
        }
        for link @ (_, to) in relays.sockets.keys().copied().collect::<Vec<_>>() {
            relays.spawn(link, listens[&to]);
        }
        relays
    }

    /// Returns the address at which one node reaches another.
    pub(crate) fn address(&self, from: u16, to: u16) -> String {
        self.sockets[&(from, to)].local_addr().unwrap().to_string()
    }

    /// Loses the datagrams in one direction, or lets them pass again.
    pub(crate) fn set_cut(&self, from: u16, to: u16, is_cut: bool) {
        if is_cut {
            self.cuts.borrow_mut().insert((from, to));
        } else {
            self.cuts.borrow_mut().remove(&(from, to));
        }
    }

    /// Makes a link slow or lossy in one direction.
    pub(crate) fn set_quality(&self, from: u16, to: u16, quality: Quality) {
        self.qualities.borrow_mut().insert((from, to), quality);
    }

    fn spawn(&mut self, link @ (from, to): Link, target: SocketAddr) {
        let entrance = Rc::clone(&self.sockets[&link]);
        let exit = Rc::clone(&self.sockets[&(to, from)]);
        let cuts = Rc::clone(&self.cuts);
        let qualities = Rc::clone(&self.qualities);
        let mut dice = Dice(u64::from(from) << 16 | u64::from(to));
        self.tasks.spawn_local(async move {
            let mut buffer = vec![0; DATAGRAM_SIZE_MAX];
            loop {
                // Some systems report here that an earlier datagram has found its node switched off.
                let Ok(length) = entrance.recv(&mut buffer).await else { continue };
                let quality = qualities.borrow().get(&link).copied().unwrap_or_default();
                if cuts.borrow().contains(&link) || quality.loses(length, &mut dice) {
                    continue;
                }

                let exit = Rc::clone(&exit);
                let datagram = buffer[..length].to_vec();
                spawn_local(async move {
                    if !quality.delay.is_zero() {
                        sleep(quality.delay).await;
                    }
                    let _ = exit.send_to(&datagram, target).await;
                });
            }
        });
    }
}
