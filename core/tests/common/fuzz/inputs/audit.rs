//! What the node believes about a peer's capacity and kind of lease shows only in rare decisions of a leader. An
//! *audit* leads a copy of the node to those decisions.

use symphony_raft::{Change, ChangeError, DocumentVersion, Member, MemberChange, NodeId, Role};

use crate::common::{
    VALUE_MAX,
    fuzz::{
        Subject,
        datagram::{Declaration, PlainDocument},
        rng::Rng,
        setup::ALL_PROMISES,
    },
    peer::{DOCUMENT, REQUEST},
};

/// The lengths of a value for which peers declare room; 0 if they declare nothing.
pub(super) const ROOMS: [usize; 4] = [0, 4, 8, 12];

impl Subject {
    pub(super) fn audit_any(&mut self, rng: &mut Rng) {
        self.audit(self.any_peer(rng));
    }

    /// Checks that the node believes about a peer what the known run has stated, and nothing else.
    pub(super) fn audit(&self, id: NodeId) {
        let run = self.peers[&id].incarnation;
        let Some(link) = self.record.ledger.link(id).filter(|_| self.known(id) == Some(run)) else { return };
        self.on_copy(|copy| {
            // The node looks the kind of lease up again at each handshake. That must not change it.
            copy.receive_content(id, REQUEST, &Declaration::default().encode(copy.origin()));
            copy.catch_up();
            copy.save();
            copy.wait(ALL_PROMISES);
            copy.take_over_from(id);
            if copy.node.role() != Role::Leader {
                return;
            }

            // A new leader waits for the lease of its predecessor, unless that was exclusive.
            let waits =
                copy.node.lease_delay(copy.clock).is_some_and(|delay| delay < copy.options.timing.election_timeout_max);
            let is_exclusive = link.statements.latest_exclusive == Some(run);
            require!(IncarnationsAdvance, !(waits && is_exclusive), "forgets that n{} has exclusive leases", id.0);

            let room = copy.believed_room(id);
            require!(
                IncarnationsAdvance,
                room == link.statements.room,
                "believes that n{} has room for {room} bytes",
                id.0
            );
        });
    }

    /// Makes the node and a peer the only members. The peer leads, and hands over to the node.
    fn take_over_from(&mut self, peer: NodeId) {
        let version = DocumentVersion { term: self.fields(peer).in_next_term().term, number: 1 };
        let members = vec![Member::voter(self.id.0), Member::voter(peer.0)];
        let document = PlainDocument { version, origin: self.origin(), members, value: Vec::new() };
        self.receive_content(peer, DOCUMENT, &document.encode(peer));

        self.receive(peer, self.fields(peer).heartbeat());
        self.receive(peer, self.fields(peer).timeout_now());
        self.save();
        self.support(peer);
    }

    /// Returns the longest value with which this leader would leave the cluster to its only peer.
    fn believed_room(&mut self, peer: NodeId) -> usize {
        // The first proposal only makes the leader write its term into the document.
        self.propose(Change::default());
        self.save();
        self.support(peer);

        let has_room = |length: &usize| {
            let change =
                Change { member: Some(MemberChange::Remove(self.id)), value: Some(&[0; VALUE_MAX][..*length]) };
            self.node.clone().change(self.clock, &change) != Err(ChangeError::GrowsWhileLeaving)
        };
        ROOMS.into_iter().rfind(has_room).unwrap_or(0)
    }
}
