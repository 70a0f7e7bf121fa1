//! Chooses the socket address for the datagrams to each node.
//!
//! A node's address normally comes from the configuration, or from a change of the members. The datagrams that arrive from
//! the node help in two cases:
//!
//! - The node has both an IPv4 and an IPv6 address. For a second after a fresh datagram, only that datagram's family is
//!   used.
//! - The node has no known address. For ten seconds after a datagram, answers go to where it came from.
//!
//! A datagram is *fresh* if it cannot be a replay. The address of a fresh datagram is a *source*. The address of any other
//! authentic datagram, such as a handshake request, is only a *claim*.

use std::{
    collections::BTreeMap,
    io,
    net::{SocketAddr, UdpSocket},
};

use symphony_raft::{Duration, Instant, NodeId};
use tokio::sync::watch;

use crate::{dual_stack, udp::Candidates};

/// How long the source of a datagram serves as the address of its sender.
const SOURCE_LIFETIME: Duration = Duration::from_secs(10);

/// How long a datagram shows which of its sender's addresses works.
const FAMILY_LIFETIME: Duration = Duration::from_secs(1);

/// Time between two log lines about failed sends to one node.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// The addresses behind the names of members.
pub(super) type Resolved = watch::Receiver<BTreeMap<NodeId, Candidates>>;

/// The addresses of the members.
pub(super) enum Addresses {
    /// Each has one for IPv4, one for IPv6, or both.
    Resolved(Resolved),
    /// Like `Resolved`, for names from [`super::Settings`]. Nobody keeps these names up to date, so a member that sends
    /// from another address raises an alarm.
    Configured(Resolved),
}

pub(super) struct Routes {
    addresses: Addresses,
    /// The addresses that were given with a change of the members. They take precedence.
    added: BTreeMap<NodeId, Resolved>,
    /// Whether the socket takes both IPv4 and IPv6.
    is_dual: bool,
    /// Where and when the latest fresh datagram of each node came from. It stands in for the address of a node that was
    /// just removed, or that was added while this one was away.
    sources: BTreeMap<NodeId, (SocketAddr, Instant)>,
    /// Where and when a later datagram came from that is not fresh.
    ///
    /// It may be a replay, so it must not replace the entry in `sources`. But the node may really have restarted at that
    /// address, so both addresses get the answers.
    claims: BTreeMap<NodeId, (SocketAddr, Instant)>,
    /// When a failed send to each node was logged.
    logged: BTreeMap<NodeId, Instant>,
}

impl Routes {
    pub(super) const fn new(addresses: Addresses, is_dual: bool) -> Self {
        Self {
            addresses,
            added: BTreeMap::new(),
            is_dual,
            sources: BTreeMap::new(),
            claims: BTreeMap::new(),
            logged: BTreeMap::new(),
        }
    }

    pub(super) fn add(&mut self, id: NodeId, addresses: Resolved) {
        self.added.insert(id, addresses);
    }

    /// Returns whether a node is configured at another address than `source`.
    pub(super) fn is_elsewhere(&self, id: NodeId, source: SocketAddr) -> bool {
        matches!(self.addresses, Addresses::Configured(_))
            && self.known(id).is_some_and(|known| !known.contains(&Some(source)))
    }

    /// Notes the source of an authentic datagram.
    pub(super) fn heard(&mut self, now: Instant, id: NodeId, source: SocketAddr, is_fresh: bool) {
        if is_fresh {
            self.sources.insert(id, (source, now));
            self.claims.remove(&id);
        } else {
            self.claims.insert(id, (source, now));
        }
    }

    /// Sends a datagram, or drops it: the election repeats what matters.
    pub(super) fn send(&mut self, now: Instant, socket: &UdpSocket, to: NodeId, datagram: &[u8]) {
        let mut failure = None;
        let mut is_sent = false;
        for address in self.targets(now, to).into_iter().flatten() {
            let target = if self.is_dual { dual_stack::mapped(address) } else { address };
            match socket.send_to(datagram, target) {
                Ok(_) => is_sent = true,
                // The socket's buffer is full for a moment.
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => failure = Some((address, error)),
            }
        }
        if let Some((address, error)) = failure.filter(|_| !is_sent)
            && self.logged.get(&to).is_none_or(|last| now >= *last + LOG_INTERVAL)
        {
            self.logged.insert(to, now);
            tracing::warn!(
                member = to.0, %address, %error,
                "cannot send to a member; check its address, the routes, the firewall, and the address of this socket"
            );
        }
    }

    /// Returns the addresses for the next datagram.
    ///
    /// A node with an IPv4 and an IPv6 address gets the datagram at both, because it may listen on only one, or the network
    /// may carry only one. The node drops the duplicate. If it has just been heard over one family, only that family is
    /// used.
    fn targets(&self, now: Instant, to: NodeId) -> Candidates {
        let recent = |heard: &BTreeMap<NodeId, (SocketAddr, Instant)>, lifetime| {
            heard.get(&to).filter(|(_, at)| now < *at + lifetime).map(|(source, _)| *source)
        };
        match (self.known(to), recent(&self.sources, FAMILY_LIFETIME)) {
            (Some([v4 @ Some(_), v6 @ Some(_)]), Some(heard)) => [if heard.is_ipv4() { v4 } else { v6 }, None],
            (Some(known), _) => known,
            (None, _) => {
                let source = recent(&self.sources, SOURCE_LIFETIME);
                let claim = recent(&self.claims, SOURCE_LIFETIME);
                [source, claim.filter(|_| claim != source)]
            }
        }
    }

    fn known(&self, id: NodeId) -> Option<Candidates> {
        let look_up = |book: &Resolved| book.borrow().get(&id).copied();
        let (Addresses::Resolved(book) | Addresses::Configured(book)) = &self.addresses;
        self.added.get(&id).and_then(look_up).or_else(|| look_up(book))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_with_two_addresses_gets_both_until_it_is_heard_and_again_when_it_falls_silent() {
        let [v4, v6] = ["192.0.2.1:7400", "[2001:db8::1]:7400"].map(|address| address.parse().ok());
        let id = NodeId(2);
        let start = Instant::from_micros(0);
        let mut routes = Routes::new(Addresses::Resolved(watch::channel([(id, [v4, v6])].into()).1), true);
        assert_eq!(routes.targets(start, id), [v4, v6]);
        routes.heard(start, id, "[2001:db8::99]:1".parse().unwrap(), true);
        assert_eq!(routes.targets(start, id), [v6, None]);
        assert_eq!(routes.targets(start + FAMILY_LIFETIME, id), [v4, v6]);
    }

    #[test]
    fn only_a_fresh_datagram_moves_the_route_to_a_member_without_an_address() {
        let [first, second] = ["192.0.2.1:7400", "192.0.2.2:7400"].map(|address| address.parse().unwrap());
        let id = NodeId(2);
        let now = Instant::from_micros(0);
        let mut routes = Routes::new(Addresses::Resolved(watch::channel([].into()).1), false);
        routes.heard(now, id, first, true);

        routes.heard(now, id, second, false);
        assert_eq!(routes.targets(now, id), [Some(first), Some(second)]);
        routes.heard(now, id, second, true);
        assert_eq!(routes.targets(now, id), [Some(second), None]);
    }
}
