//! Handshakes that remember a run, a vote or a counter near the node's own. Some show that the node is outdated.

use symphony_raft::{Boot, Incarnation, Session, secure::Handshake};

use super::network::Heading;
use crate::common::{
    fuzz::{Subject, datagram::Declaration, rng::Rng, setup::Stage},
    ms,
    peer::{REPLY, REQUEST, handshake},
};

impl Subject {
    /// Sends such a handshake to a copy of the node. If that retires, tries to make it speak again.
    pub(super) fn challenge_state(&mut self, rng: &mut Rng) {
        self.catch_up();
        self.save();
        if self.approved.is_retired() {
            return;
        }
        self.on_copy(|copy| {
            rng.pick(&[Self::challenge_by_reply, Self::challenge_by_request, Self::challenge_as_stranger])(copy, rng);
            copy.catch_up();
            if copy.approved.is_retired() {
                copy.save_offer(0);
                copy.save();
                rng.pick(&[Self::restart_node, Self::visit, Self::follow, Self::give_command])(copy, rng);
                copy.campaign_until(Stage::AsksForPreVotes);
            }
        });
    }

    fn challenge_by_reply(&mut self, rng: &mut Rng) {
        let from = self.any_peer(rng);
        self.provoke_request(from);
        if rng.percent(30) {
            // Answers that wait to be sent must not outlast a retirement.
            self.is_busy = true;
            self.visit(rng);
            self.send_any_kind(rng);
        }
        self.receive_content(from, REPLY, &handshake(&self.doubtful_reply(rng)));
    }

    fn challenge_by_request(&mut self, rng: &mut Rng) {
        let from = self.any_peer(rng);
        let known = self.run_near_own(rng);
        let highest_counter =
            self.record.ledger.latest_counter(from).end().saturating_add_signed(rng.pick(&[-1, 0, 1, 1]));
        let declaration = Declaration { known, highest_counter, ..Declaration::default() };

        if rng.percent(25) {
            let heading = Heading { sender: self.other_run(rng, from), ..self.heading(from, REQUEST) };
            return self.transmit(rng, heading, &declaration.encode(self.origin()));
        }
        let must_ask = self.is_acceptable(from, self.peers[&from].incarnation) && self.is_refused_by(known);
        self.introduce(from, declaration);
        let has_asked = self.record.ledger.awaits_reply(from);
        require!(OutdatedNodesRetire, has_asked || !must_ask, "does not ask a peer that may know a later run");
    }

    /// A node that has lost its state may have a leader, or lead, among nodes that have lost theirs.
    fn challenge_as_stranger(&mut self, rng: &mut Rng) {
        rng.pick(&[Self::follow, Self::elect, Self::elect, Self::campaign])(self, rng);
        // The rate limit for strangers then allows two datagrams.
        self.wait(self.now - self.clock + ms(20));
        self.save();

        let from = self.any_stranger(rng);
        let reply = self.doubtful_reply(rng);
        let leads = rng.percent(60);
        let must_ask = if self.record.document.origin != 0 && self.is_refused_by(reply.known) {
            leads || self.has_only_vote()
        } else {
            leads && self.node.leader().is_some()
        };
        self.record.outbox.requests.remove(&from);
        self.request(from, Declaration { leads, known: reply.known, ..Declaration::default() });
        let has_asked = self.record.outbox.requests.contains_key(&from);
        require!(OutdatedNodesRetire, has_asked || !must_ask, "does not ask a stranger that may know better");

        let restarts = rng.percent(10);
        if restarts {
            self.begin_run_of(from, true);
        }
        // The request may be a recording.
        self.peers.get_mut(&from).unwrap().counter += rng.pick(&[0, 0, 0, 15, 16]);
        let must_read = must_ask && !restarts && reply.members_digest == self.origin();
        let error = self.receive_content(from, REPLY, &handshake(&reply));
        require!(
            OutdatedNodesRetire,
            error.is_none() || !must_read,
            "refuses the reply of the stranger that it has asked"
        );
    }

    fn doubtful_reply(&self, rng: &mut Rng) -> Handshake {
        let term = self.node.term().0.saturating_add_signed(rng.pick(&[-1, 0, 0, 1]));
        Handshake {
            wants_reply: rng.percent(50),
            members_digest: self.any_origin(rng),
            known: self.run_near_own(rng),
            voted_term: rng.pick(&[0, term]),
        }
    }

    fn run_near_own(&self, rng: &mut Rng) -> Incarnation {
        let own = self.node.incarnation();
        match rng.below(12) {
            0 => Incarnation { salt: [0xDD; 8], ..own },
            1 => Incarnation { salt: [0xDD; 8], boot: Boot(1), session: Session(1) },
            2 => Incarnation { session: Session(1), ..own },
            3 => Incarnation { boot: Boot(own.boot.0 + 1), ..own },
            4..6 => Incarnation { boot: Boot(own.boot.0 - 1), ..own },
            6 => Incarnation::default(),
            _ => own,
        }
    }
}
