//! The oracle for what the node believes about a peer: its capacity, its kind of lease, and its latest vote.
//!
//! The first two show only in rare decisions of a leader. So an *audit* leads a copy of the node to those decisions.

use std::collections::BTreeSet;

use symphony_raft::{
    Body, Change, ChangeError, DocumentVersion, Incarnation, Member, MemberChange, Message, NodeId, Role, Term,
    Verdict, secure::Handshake,
};

use super::{
    DOCUMENT, REQUEST, Subject,
    datagram::Datagram,
    handshake,
    receipts::succeeds,
    traffic::{ALL_PROMISES, encode_document},
};

/// The lengths of a value for which peers declare room; 0 if they declare nothing.
pub(super) const ROOMS: [usize; 4] = [0, 4, 8, 12];

// The bits of a handshake request: see `Handshake::voted_term`.
const EXCLUSIVE_LEASES: u64 = 1;
const VALUE_MAX_SHIFT: u32 = 48;
const VALUE_MAX_MASK: u64 = 1023;
const PEERS_MAX_SHIFT: u32 = 58;

/// The statements of one peer about itself.
#[derive(Clone, Default)]
pub(super) struct Statements {
    /// The latest term in which a run of the peer has voted for the node, while that run was the known one.
    voted_term: Term,
    /// The length of a value for which the known run has declared room.
    room: usize,
    /// The sessions of all runs that have declared exclusive leases.
    exclusive_sessions: BTreeSet<u32>,
    /// The run that has declared them last, apart from runs that the node refuses.
    latest_exclusive: Option<Incarnation>,
}

impl Statements {
    /// Records a datagram that the node has read while it knew the run `known`.
    pub(super) fn record(&mut self, datagram: &Datagram, known: Incarnation) {
        if let Some(Message { term, body: Body::RequestVoteReply { verdict: Verdict::Granted, .. }, .. }) =
            datagram.message()
        {
            self.voted_term = self.voted_term.max(term);
        }
        if datagram.kind != REQUEST {
            return;
        }

        let bits = decode_handshake(&datagram.content).voted_term;
        let sender = datagram.sender;
        if bits & EXCLUSIVE_LEASES != 0 && (sender == known || succeeds(sender, known)) {
            self.exclusive_sessions.insert(sender.session.0);
            self.latest_exclusive = Some(sender);
        }
        if bits >> VALUE_MAX_SHIFT != 0 && sender == known {
            self.room = (bits >> VALUE_MAX_SHIFT & VALUE_MAX_MASK) as usize;
        }
    }

    /// Records that a new run of the peer is known. It may run other firmware.
    pub(super) const fn meet_new_run(&mut self) {
        self.room = 0;
    }

    /// Begins a run of the node, which need not remember the peer's kind of lease.
    pub(super) const fn begin_run(&mut self) {
        self.latest_exclusive = None;
    }
}

/// Returns the content of a handshake request with these statements.
pub(super) fn request(origin: u32, is_exclusive: bool, room: usize) -> Vec<u8> {
    let capacity = if room == 0 { 0 } else { 6 << PEERS_MAX_SHIFT | (room as u64) << VALUE_MAX_SHIFT };
    let lease_kind = if is_exclusive { EXCLUSIVE_LEASES } else { 0 };
    handshake(&Handshake { members_digest: origin, voted_term: capacity | lease_kind, ..Handshake::default() }).to_vec()
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Checks what a handshake reply of the node says about its receiver.
    pub(super) fn check_reply(&mut self, to: NodeId, content: &[u8]) {
        let reply = decode_handshake(content);
        assert_eq!(reply.known, self.known(to).unwrap_or_default());
        let voted_term = self.ledger.link(to).statements.voted_term;
        assert_eq!(Term(reply.voted_term), voted_term, "the latest vote of {to:?}");
    }

    /// Checks that the node believes about a peer what the known run has stated, and nothing else.
    pub(super) fn audit(&self, id: NodeId) {
        let Some(known) = self.known(id) else { return };
        let mut runs = self.peers.values().chain(&self.other_runs);
        let Some(peer) = runs.find(|peer| peer.id == id && peer.incarnation == known) else { return };

        let mut copy = self.clone();
        let present = copy.peers.insert(id, peer.clone());
        copy.other_runs.extend(present);
        let statements = copy.ledger.link(id).statements.clone();
        let must_be_exclusive = statements.latest_exclusive == Some(known);
        if must_be_exclusive {
            // The node looks the kind of lease up again at each handshake. That must not change it.
            copy.ask_without_statements(id);
        }

        copy.take_over_from(id);
        if self.options.has_exclusive_leases {
            // A new leader waits for the lease of its predecessor, unless that was exclusive.
            let is_exclusive = copy.node.lease_delay(copy.now).is_none();
            let may_be_exclusive = statements.exclusive_sessions.contains(&known.session.0);
            assert!(may_be_exclusive || !is_exclusive, "{known:?} has not declared exclusive leases");
            assert!(is_exclusive || !must_be_exclusive, "{known:?} has declared exclusive leases");
        }
        assert_eq!(copy.believed_room(id), statements.room, "the capacity of {known:?}");

        // The reply shows the latest vote.
        copy.ask_without_statements(id);
    }

    fn ask_without_statements(&mut self, from: NodeId) {
        let content = request(self.node.document().origin(), false, 0);
        let datagram = self.seal_for(self.node.incarnation(), from, REQUEST, &content).unwrap();
        self.deliver(&datagram).unwrap();
    }

    /// Makes the node and a peer the only members. The peer leads, and hands over to the node.
    fn take_over_from(&mut self, peer: NodeId) {
        self.save();
        self.wait(ALL_PROMISES);

        let term = Term(self.node.term().0 + 1);
        let document = DocumentVersion { term, number: 1 };
        let members = [Member::voter(self.id.0), Member::voter(peer.0)];
        let content = encode_document(document, self.node.document().origin(), peer, &members);
        self.receive_content(peer, DOCUMENT, &content);

        let now = self.now;
        self.receive(peer, Message { term, document, body: Body::Heartbeat { sent: now, echo: Some(now) } });
        self.receive(peer, Message { term, document, body: Body::TimeoutNow { echo: Some(now) } });
        self.save();

        let body = Body::RequestVoteReply { verdict: Verdict::Granted, sent: now };
        self.receive(peer, Message { term: self.node.term(), document, body });
        assert_eq!(self.node.role(), Role::Leader);
    }

    /// Returns the longest value with which this leader would leave the cluster to its only peer.
    fn believed_room(&mut self, peer: NodeId) -> usize {
        // The first proposal only makes the leader write its term into the document.
        self.node.change(self.now, &Change { member: None, value: None }).unwrap_err();
        self.check();
        self.save();
        self.receive(peer, self.confirmation());

        let has_room = |length: &usize| {
            let change = Change { member: Some(MemberChange::Remove(self.id)), value: Some(&[0; VALUE][..*length]) };
            self.node.clone().change(self.now, &change) != Err(ChangeError::GrowsWhileLeaving)
        };
        ROOMS.into_iter().rfind(has_room).unwrap_or(0)
    }
}

fn decode_handshake(content: &[u8]) -> Handshake {
    postcard::from_bytes(content).unwrap()
}
