//! Handshakes: peers restart, and copies and strangers speak.

use symphony_raft::{Incarnation, NodeId, secure::Handshake};

use super::{audit::ROOMS, network::Heading};
use crate::common::{
    fuzz::{
        Subject,
        datagram::{Declaration, KINDS},
        rng::Rng,
        rules::succeeds,
    },
    peer::{REPLY, REQUEST, handshake},
};

/// The origin that a joining node is told.
const ORIGIN: u32 = 0xC1;

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Replies to the latest handshake request to a peer.
    pub fn reply(&mut self, from: NodeId) {
        let reply = Handshake { members_digest: self.origin(), ..Handshake::default() };
        self.receive_content(from, REPLY, &handshake(&reply));
    }

    /// Returns the node with an open request to a peer, which has claimed to know another device with the node's id.
    pub(super) fn awaiting_reply(mut self, from: NodeId) -> Self {
        let known = Incarnation { salt: [0xDD; 8], ..self.node.incarnation() };
        self.receive_content(from, REQUEST, &Declaration { known, ..Declaration::default() }.encode(self.origin()));
        self
    }

    pub(super) fn origin(&self) -> u32 {
        Some(self.record.document.origin).filter(|origin| *origin != 0).unwrap_or(ORIGIN)
    }
}

impl Subject {
    /// Restarts a peer. Mostly the node meets the new run at once.
    pub(super) fn restart_peer(&mut self, rng: &mut Rng) {
        let id = self.any_peer(rng);
        self.begin_run_of(id, rng.percent(60));
        if rng.percent(75) {
            self.meet(id);
        }
        if rng.percent(40) {
            self.replay(rng);
        }
    }

    /// Lets an earlier run, a copy or another device try to take a peer's place, and checks what the node believes.
    pub(super) fn intrude(&mut self, rng: &mut Rng) {
        let id = self.any_peer(rng);
        self.send(rng, self.heading(id, REQUEST));

        let peer = &self.peers[&id];
        let boot = peer.incarnation.boot.0;
        let session = self.new_session(rng.percent(50));
        let copy = if rng.percent(50) { peer.run(boot, session) } else { peer.run(boot + 1, session).copy(0xCC) };
        self.other_runs.push(copy);

        let run = self.other_run(rng, id);
        self.send_all_kinds(rng, id, run);
        self.audit(id);
    }

    /// Lets a node that has no place send all kinds of datagram.
    pub(super) fn visit(&mut self, rng: &mut Rng) {
        let id = self.any_stranger(rng);
        if rng.percent(40) {
            self.send(rng, self.heading(id, REQUEST));
            self.is_busy |= rng.percent(60);
        }
        self.send_all_kinds(rng, id, self.peers[&id].incarnation);
    }

    /// Completes a handshake with each peer whose present run, or whose exclusive leases, the node does not know.
    pub(super) fn meet_peers(&mut self) {
        for id in self.placed_peers() {
            let run = self.peers[&id].incarnation;
            let is_undeclared = self.options.has_exclusive_leases && is_exclusive(run) && !self.may_be_exclusive(id);
            if self.known(id).is_some_and(|known| succeeds(run, known)) {
                self.meet(id);
            } else if is_undeclared {
                self.request(id, Declaration::default());
            }
        }
    }

    /// Makes the node wait for the reply of a peer, by restarting the peer if need be.
    pub(super) fn provoke_request(&mut self, id: NodeId) {
        if !self.record.ledger.awaits_reply(id) {
            self.begin_run_of(id, true);
            self.introduce(id, Declaration::default());
        }
    }

    /// Returns an earlier run or a copy of a peer; the present run if there is neither.
    pub(super) fn other_run(&self, rng: &mut Rng, id: NodeId) -> Incarnation {
        let others: Vec<_> = self.other_runs.iter().filter(|peer| peer.id == id).collect();
        if others.is_empty() { self.peers[&id].incarnation } else { rng.pick(&others).incarnation }
    }

    pub(super) fn any_stranger(&self, rng: &mut Rng) -> NodeId {
        let strangers: Vec<_> = self.peers.keys().copied().filter(|id| self.known(*id).is_none()).collect();
        rng.pick(&strangers)
    }

    /// Mostly returns the origin of the node's cluster.
    pub(super) fn any_origin(&self, rng: &mut Rng) -> u32 {
        if rng.percent(85) { self.origin() } else { rng.pick(&[0, self.origin() ^ 1]) }
    }

    pub(super) fn plausible_request(&self, rng: &mut Rng, sender: Incarnation) -> Vec<u8> {
        let value_max = rng.pick(&ROOMS);
        let peers_max = if value_max == 0 { 0 } else { 6 };
        let declaration = Declaration {
            is_exclusive: is_exclusive(sender),
            leads: rng.percent(50),
            peers_max,
            value_max,
            ..Declaration::default()
        };
        declaration.encode(self.any_origin(rng))
    }

    /// Returns a handshake reply. That of a run which the node must refuse would retire the node if it counted.
    pub(super) fn plausible_reply(&self, rng: &mut Rng, Heading { from, sender, .. }: Heading) -> Vec<u8> {
        let is_refused = self.known(from).is_some_and(|known| sender != known && !succeeds(sender, known));
        let reply = Handshake {
            wants_reply: rng.percent(50),
            members_digest: self.any_origin(rng),
            known: rng.pick(&[Incarnation::default(), self.node.incarnation()]),
            voted_term: if is_refused && rng.percent(50) { u64::MAX } else { 0 },
        };
        handshake(&reply).to_vec()
    }

    /// Completes a handshake with the present run of a peer. No earlier event may prevent that.
    pub(super) fn meet(&mut self, id: NodeId) {
        let run = self.peers[&id].incarnation;
        self.introduce(id, Declaration::default());
        if self.known(id).is_some_and(|known| succeeds(run, known)) && !self.approved.is_retired() {
            self.reply(id);
            require!(IncarnationsAdvance, self.known(id) == Some(run), "fails the handshake with n{}", id.0);
        }
    }

    /// Sends the request of a peer's present run, and waits until the node has asked in turn.
    pub(super) fn introduce(&mut self, id: NodeId, declaration: Declaration) {
        self.catch_up();
        self.save();
        self.request(id, declaration);
        if self.options.has_exclusive_leases {
            // Such a node does not ask in its reply, but with a request of its own.
            self.wait(self.now - self.clock + self.options.timing.heartbeat_interval);
            self.save();
        }
    }

    /// Passes in a request of a present run, with its true kind of lease.
    pub(super) fn request(&mut self, id: NodeId, declaration: Declaration) {
        let declaration = Declaration { is_exclusive: is_exclusive(self.peers[&id].incarnation), ..declaration };
        self.receive_content(id, REQUEST, &declaration.encode(self.origin()));
    }

    pub(super) fn begin_run_of(&mut self, id: NodeId, is_exclusive: bool) {
        let earlier = self.peers[&id].clone();
        self.peers.insert(id, earlier.run(earlier.incarnation.boot.0 + 1, self.new_session(is_exclusive)));
        self.other_runs.push(earlier);
    }

    /// Lets a run of a peer go through a handshake, and send a message and a document.
    fn send_all_kinds(&mut self, rng: &mut Rng, id: NodeId, sender: Incarnation) {
        for kind in KINDS {
            self.send(rng, Heading { sender, ..self.heading(id, kind) });
        }
    }

    /// Returns a session that no run has had.
    fn new_session(&self, is_exclusive: bool) -> u32 {
        100 + 2 * self.other_runs.len() as u32 + u32::from(is_exclusive)
    }
}

/// Returns whether a run of a peer has exclusive leases.
const fn is_exclusive(run: Incarnation) -> bool {
    run.session.0 % 2 == 1
}
