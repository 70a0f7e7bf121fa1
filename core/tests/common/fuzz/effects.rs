//! The oracle for effects: what a datagram that is refused, or is not fresh, may change.

use symphony_raft::{Alarm, Document, Duration, Incarnation, Instant, NodeId, PeerView, Reason, Role, Term};

use super::{MESSAGE, REPLY, REQUEST, Subject, datagram::Datagram};

/// Everything that a program can see of a node that waits.
#[derive(Debug, PartialEq)]
pub(super) struct View<const PEERS: usize, const VALUE: usize> {
    election: ElectionView<PEERS, VALUE>,
    alarms: Vec<Alarm>,
    wake_at: Instant,
}

/// The part that only fresh datagrams may change.
#[derive(Debug, PartialEq)]
struct ElectionView<const PEERS: usize, const VALUE: usize> {
    term: Term,
    vote: Option<NodeId>,
    is_retired: bool,
    document: Document<PEERS, VALUE>,
    role: Role,
    leader: Option<NodeId>,
    lease: Option<Duration>,
    held_lease: Option<Duration>,
    lease_delay: Option<Duration>,
    peers: Vec<PeerView>,
    latest: (Instant, Reason),
    pre_votes: u32,
}

/// A datagram that the node has sent.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) to: NodeId,
    pub(super) kind: u8,
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    pub(super) fn view(&self) -> View<PEERS, VALUE> {
        let node = &self.node;
        let election = ElectionView {
            term: node.term(),
            vote: node.state().vote(),
            is_retired: node.state().is_retired(),
            document: node.document().clone(),
            role: node.role(),
            leader: node.leader(),
            lease: node.lease(self.now),
            held_lease: node.held_lease(self.now),
            lease_delay: node.lease_delay(self.now),
            peers: node.peers(self.now).collect(),
            latest: node.stats().latest,
            pre_votes: node.stats().pre_votes,
        };
        View { election, alarms: node.alarms().collect(), wake_at: self.wake_at }
    }

    /// Checks that the latest datagram has changed nothing, and got no answer.
    pub(super) fn expect_no_effect(&self, before: &View<PEERS, VALUE>, datagram: &Datagram) {
        assert_eq!(self.view(), *before, "an effect of {datagram:?}");
        assert!(self.sent.is_empty(), "{:?} in answer to {datagram:?}", self.sent);
    }

    /// Checks that the latest datagram has left the election alone, and got at most a handshake in answer. `known` is
    /// the run of its sender that the node knew; none for a stranger.
    pub(super) fn expect_only_answers(
        &self,
        before: &View<PEERS, VALUE>,
        datagram: &Datagram,
        known: Option<Incarnation>,
    ) {
        let after = self.view();
        assert_eq!(after.election, before.election, "an effect of {datagram:?}");

        let is_of_stranger = known.is_none();
        for sent in &self.sent {
            // The node sends a visitor its document's version. The visitor then sends a newer document, if it has one.
            let is_answer = matches!(sent.kind, REQUEST | REPLY) || sent.kind == MESSAGE && is_of_stranger;
            assert!(sent.to == datagram.from && is_answer, "{sent:?} in answer to {datagram:?}");
        }

        // A reply can prove that a copy of the peer runs, and a stranger can take the place of a former member.
        if datagram.kind == REQUEST && !is_of_stranger {
            assert_eq!(after.alarms, before.alarms, "an effect of {datagram:?}");
            assert!(after.wake_at <= before.wake_at, "a timer was put off by {datagram:?}");
        }
    }
}
