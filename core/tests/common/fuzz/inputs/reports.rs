//! Puts any report into an authentic handshake request, and lets the supervisors of a leader and a follower read it.

use symphony_raft::{Duration, Incarnation, Instant, NodeId, secure::Handshake, supervisor::Supervisor};

use crate::common::{
    Cluster, SECOND, VALUE_MAX,
    fuzz::journal::{self, Entry},
    peer::{Peer, REQUEST, handshake},
    remove,
};

type Node = symphony_raft::Node<6, VALUE_MAX>;

/// The number of different reports. They are the bits 2 to 15 of a request.
pub const REPORTS: u16 = 1 << 14;
const REPORT_SHIFT: u32 = 2;

/// A supervisor reads its reports at least once in this time.
const READING_INTERVAL: Duration = Duration::from_secs(2);

/// Higher than the counter of any datagram that the readers have exchanged.
const UNUSED_COUNTER: u32 = 1_000_000;

/// The leader and a follower of a cluster that one member has left.
pub struct Readers {
    leader: Node,
    follower: Node,
    now: Instant,
}

impl Readers {
    pub fn new() -> Self {
        let (mut cluster, leader) = Cluster::elected(4);
        let followers: Vec<_> = (1..=4).filter(|id| *id != leader).collect();
        cluster.change(leader, remove(followers[1]));
        cluster.run(SECOND);
        Self { leader: cluster.node(leader).clone(), follower: cluster.node(followers[0]).clone(), now: cluster.now }
    }

    /// Lets each get the report from the other, and returns the texts of their alarms.
    pub fn read(&self, report: u16) -> Vec<String> {
        let of_leader = self.read_on(self.leader.clone(), &self.follower, report);
        let of_follower = self.read_on(self.follower.clone(), &self.leader, report);
        [of_leader, of_follower].concat()
    }

    /// The node is not polled, so it keeps its role without heartbeats. Those would take most of the time.
    fn read_on(&self, mut node: Node, sender: &Node, report: u16) -> Vec<String> {
        let id = node.id();
        let election = |node: &Node| (node.role(), node.leader(), node.state().clone());
        let before = election(&node);
        let mut supervisor = Supervisor::new(&node);
        supervisor.update(&mut node, self.now);

        journal::write(self.now, Entry::OfNode(id, Box::new(Entry::Report(sender.id(), report))));
        let mut datagram = seal_report(sender, id, UNUSED_COUNTER, plain_request(sender, id), report);
        let receipt = node.receive(self.now, &mut datagram);
        require!(OnlyAuthentic, receipt.is_ok(), "refuses an authentic request: {receipt:?}");

        supervisor.heard(self.now, receipt.unwrap(), false);
        supervisor.update(&mut node, self.now + READING_INTERVAL);
        require!(CountsOnce, election(&node) == before, "lets a report change the election");
        supervisor.alarms(&node).map(|alarm| alarm.to_string()).collect()
    }
}

/// Returns a request that declares exclusive leases and whether the sender has a leader, but no counter and no capacity.
pub fn plain_request(sender: &Node, to: NodeId) -> Handshake {
    let leads = sender.leader().is_some();
    Handshake {
        wants_reply: false,
        members_digest: sender.document().origin(),
        known: known_incarnation(sender, to),
        voted_term: u64::from(leads) << 1 | 1,
    }
}

/// Replaces the report of a request, and encrypts the request as `sender` would.
pub fn seal_report(sender: &Node, to: NodeId, counter: u32, mut request: Handshake, report: u16) -> Vec<u8> {
    request.voted_term &= !(u64::from(REPORTS - 1) << REPORT_SHIFT);
    request.voted_term |= u64::from(report) << REPORT_SHIFT;

    let incarnation = sender.incarnation();
    let mut peer = Peer { id: sender.id(), node: to, incarnation, counter: counter - 1, ..Peer::new(1) };
    let receiver = Incarnation { session: known_incarnation(sender, to).session, ..Incarnation::default() };
    peer.encrypt(REQUEST, receiver, 0, &handshake(&request))
}

/// Returns the latest incarnation of a peer that the node knows; all zero if it knows none.
pub fn known_incarnation(node: &Node, id: NodeId) -> Incarnation {
    node.state().peers().iter().find(|peer| peer.id == id).map(|peer| peer.incarnation).unwrap_or_default()
}
