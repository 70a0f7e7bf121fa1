//! Actions that bring the node into an election, and offer it almost enough to win, to vote, or to get a lease.

use symphony_raft::{Message, NodeId, Role, Term};

use super::messages::{Fields, version_near};
use crate::common::{
    TICK,
    fuzz::{Subject, datagram::encode_message, rng::Rng, setup::Stage},
    ms,
    peer::MESSAGE,
};

impl Subject {
    /// Leads the node into a campaign, which then goes on with doubtful answers.
    pub(super) fn campaign(&mut self, rng: &mut Rng) {
        if rng.percent(25) {
            self.send_document(rng);
        }
        self.meet_peers();
        self.campaign_until(rng.pick(&[
            Stage::AsksForPreVotes,
            Stage::AsksForVotes,
            Stage::AsksForVotes,
            Stage::Leads,
        ]));
        match rng.below(10) {
            0 => self.restart_peer(rng),
            1 => self.send_document(rng),
            2..4 => self.release_delayed(rng),
            _ => {}
        }
        self.answer(rng);
    }

    /// Makes the node the leader, with a lease.
    pub(super) fn elect(&mut self, rng: &mut Rng) {
        if self.options.has_exclusive_leases && rng.percent(25) {
            // The new run may be the only one with plain leases.
            self.restart_peer(rng);
        }
        self.meet_peers();
        self.campaign_until(Stage::HasLease);
        // The node may have inherited a lease, and gets its own only afterwards.
        if let Some(delay) = self.node.lease_delay(self.clock)
            && rng.percent(80)
        {
            self.wait(delay);
            self.campaign_until(Stage::HasLease);
        }
    }

    /// Lets some nodes send what the node waits for. All make the same mistake, so that it can reach a majority.
    pub(super) fn answer(&mut self, rng: &mut Rng) {
        if rng.percent(50) {
            self.wait(ms(rng.below(60)));
        }
        let mut role = self.node.role();
        if rng.percent(10) {
            role = rng.pick(&[Role::PreCandidate, Role::Candidate, Role::Leader]);
        }
        if role == Role::Follower {
            return self.speak_as_leader(rng);
        }

        let fields = self.fields(self.any_peer(rng));
        let message = self.twist(rng, fields).awaited_by(role);
        if rng.percent(40) {
            let electorate = self.record.document.electorate();
            for from in self.placed_peers().into_iter().filter(|id| !electorate.contains(id)) {
                self.receive(from, message);
            }
        }
        for _ in 0..rng.range(1, 5) {
            let from = self.any_peer(rng);
            self.transmit_message(rng, from, message);
        }
    }

    /// Lets a peer lead the next term, so that the node gives it a promise.
    pub(super) fn follow(&mut self, rng: &mut Rng) {
        let leader = self.any_peer(rng);
        self.receive(leader, self.fields(leader).in_next_term().heartbeat());
        if rng.percent(80) {
            self.save();
        }
        for _ in 0..rng.below(3) {
            self.wait(ms(rng.below(100)));
            self.speak_as_leader(rng);
        }
    }

    /// Lets a leader hand over to the node.
    pub(super) fn take_over(&mut self, rng: &mut Rng) {
        self.follow(rng);
        let from = self.mostly_the_leader(rng);
        self.receive(from, self.twist(rng, self.fields(from)).timeout_now());
        if rng.percent(70) {
            self.save();
        }
        self.answer(rng);
    }

    /// Lets several candidates ask for the node's vote in one term, even across its restart.
    pub(super) fn compete(&mut self, rng: &mut Rng) {
        let fields = self.fields(self.any_peer(rng)).in_next_term();
        for _ in 0..3 {
            if let Some(end) = self.bound_until() {
                self.wait(end - self.now);
            }
            let from = self.any_peer(rng);
            let request = rng.pick(&[Fields::request_pre_vote, Fields::request_vote, Fields::request_vote]);
            self.receive(from, request(self.twist(rng, fields)));

            match rng.below(10) {
                0 => self.restart(),
                1 => self.send_document(rng),
                _ => {}
            }
            if rng.percent(70) {
                self.save();
            }
        }
    }

    /// Lets most peers show that they have no leader.
    pub(super) fn time_out(&mut self, rng: &mut Rng) {
        let mut fields = self.fields(self.any_peer(rng));
        fields.document = version_near(rng, fields.document);
        for from in self.placed_peers() {
            self.transmit_message(rng, from, fields.request_pre_vote());
        }
    }

    /// Asks a copy of the node for a pre-vote and a vote, now or at the last moment of its promises.
    pub(super) fn tempt(&mut self, rng: &mut Rng) {
        let from = if rng.percent(40) { self.mostly_the_leader(rng) } else { self.any_peer(rng) };
        let term = self.node.term();
        self.on_copy(|copy| {
            if rng.percent(40) {
                // A later term ends every role, but no promise.
                copy.receive(from, Fields { echo: None, ..copy.fields(from) }.in_next_term().timeout_now());
            }
            copy.save();
            if let Some(end) = copy.bound_until().filter(|_| rng.percent(70)) {
                copy.wait(end - TICK - copy.now);
            }
            if rng.percent(30) {
                copy.receive(from, copy.fields(from).timeout_now());
            }

            let released_term = rng.pick(&[None, None, term.0.checked_sub(1).map(Term), Some(term)]);
            let fields = Fields { released_term, ..copy.fields(from) };
            let fields = rng.pick(&[fields, fields.in_next_term()]);
            copy.receive(from, fields.request_pre_vote());
            copy.save();
            copy.receive(from, fields.request_vote());
        });
    }

    /// Mostly lets the node's leader send a heartbeat.
    fn speak_as_leader(&mut self, rng: &mut Rng) {
        let from = self.mostly_the_leader(rng);
        let fields = self.twist(rng, self.fields(from));
        let message = if rng.percent(75) { fields.heartbeat() } else { rng.pick(&fields.all_messages()) };
        self.transmit_message(rng, from, message);
    }

    fn mostly_the_leader(&self, rng: &mut Rng) -> NodeId {
        self.node.leader().filter(|id| *id != self.id && rng.percent(85)).unwrap_or_else(|| self.any_peer(rng))
    }

    fn transmit_message(&mut self, rng: &mut Rng, from: NodeId, message: Message) {
        self.transmit(rng, self.heading(from, MESSAGE), &encode_message(&message));
    }
}
