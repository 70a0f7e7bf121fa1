//! Judges what a datagram may change if it is refused, not fresh, or late.

use symphony_raft::{Alarm, Body, DatagramError, Duration, Instant, Message, NodeId, PeerView, Reason, Receipt, Role};

use super::receipts::Expected;
use crate::common::{
    fuzz::{SharedState, Subject, datagram::Datagram},
    peer::{DOCUMENT, MESSAGE, REPLY, REQUEST},
};

/// Everything that a program can see of a node.
pub(super) struct View<const PEERS: usize, const VALUE: usize> {
    state: SharedState<PEERS, VALUE>,
    election: ElectionView,
    alarms: Vec<Alarm>,
    wake_at: Instant,
    offers: usize,
}

/// The part that only fresh datagrams may change.
#[derive(PartialEq)]
struct ElectionView {
    role: Role,
    leader: Option<NodeId>,
    leases: [Option<Duration>; 3],
    peers: Vec<PeerView>,
    latest: (Instant, Reason),
    pre_votes: u32,
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Returns the view before a datagram, unless that is ordinary traffic.
    pub(super) fn view_unless_it_counts(&self, datagram: &Datagram, expected: Expected) -> Option<View<PEERS, VALUE>> {
        let is_ordinary = expected == Expected::Accepted && datagram.kind != REQUEST;
        (!is_ordinary || self.is_late_heartbeat(datagram)).then(|| View {
            state: self.approved.clone(),
            election: self.election_view(),
            alarms: self.node.alarms().collect(),
            wake_at: self.wake_at,
            offers: self.offered.len(),
        })
    }

    pub(super) fn judge_effects(
        &self,
        before: &View<PEERS, VALUE>,
        datagram: &Datagram,
        expected: Expected,
        result: Result<Receipt, DatagramError>,
    ) {
        let is_of_stranger = before.state.peers().iter().all(|peer| peer.id != datagram.from);
        match result {
            Ok(receipt) if receipt.is_fresh => return self.judge_election_timer(before, datagram),
            // The document of a visitor and a handshake that retires the node count, although they are not fresh.
            Ok(_) if datagram.kind == DOCUMENT || self.approved.is_retired() => return,
            // `judge_snapshot` has checked this new incarnation.
            Ok(_) if self.approved.boot() != before.state.boot() => return,
            Ok(_) => require!(CountsOnce, self.election_view() == before.election, "acts on a possible recording"),
            Err(_) => {
                let is_same = *self.node.state() == *before.state && self.election_view() == before.election;
                require!(OnlyAuthentic, is_same, "acts on a datagram that it refuses");
            }
        }

        let sent = &self.record.outbox.latest;
        for &(to, kind) in sent {
            // The node sends a visitor its document's version. The visitor then sends a newer document, if it has one.
            let is_answer = matches!(kind, REQUEST | REPLY) || kind == MESSAGE && is_of_stranger;
            require!(
                CountsOnce,
                to == datagram.from && is_answer,
                "answers a possible recording with more than a handshake"
            );
        }

        let has_same_alarms = self.node.alarms().eq(before.alarms.iter().copied());
        if let Expected::Ignored(_, why) = expected {
            require!(
                OnlyAuthentic,
                sent.is_empty() && has_same_alarms && self.wake_at == before.wake_at,
                "reacts to {why}"
            );
        } else if datagram.kind == REQUEST && !is_of_stranger {
            require!(CountsOnce, has_same_alarms, "lets a possible recording change its alarms");
            require!(CountsOnce, self.wake_at <= before.wake_at, "lets a possible recording put off a timer");
        }
    }

    /// Checks that a late heartbeat does not make a follower wait longer for its leader.
    fn judge_election_timer(&self, before: &View<PEERS, VALUE>, datagram: &Datagram) {
        // A save and a handshake request have timers too.
        let has_asked = self.record.outbox.latest.iter().any(|(_, kind)| *kind == REQUEST);
        let has_other_timer = has_asked || self.offered.len() != before.offers;
        if self.is_late_heartbeat(datagram) && before.election.role == Role::Follower && !has_other_timer {
            require!(LateDoesNotCount, self.wake_at <= before.wake_at, "lets a late heartbeat put off its campaign");
        }
    }

    fn is_late_heartbeat(&self, datagram: &Datagram) -> bool {
        match datagram.content.message() {
            Some(message @ Message { body: Body::Heartbeat { .. }, .. }) => !self.is_timely(datagram.from, message),
            _ => false,
        }
    }

    fn election_view(&self) -> ElectionView {
        let node = &self.node;
        ElectionView {
            role: node.role(),
            leader: node.leader(),
            leases: [node.lease(self.clock), node.held_lease(self.clock), node.lease_delay(self.clock)],
            peers: node.peers(self.clock).take(self.peers.len()).collect(),
            latest: node.stats().latest,
            pre_votes: node.stats().pre_votes,
        }
    }
}
