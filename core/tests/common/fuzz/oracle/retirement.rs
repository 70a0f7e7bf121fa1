//! Judges when the node retires, and that the only voter makes the copies of its state recognisable.

use symphony_raft::{Incarnation, MemberKind, NodeId, Role, secure::Handshake};

use super::Cause;
use crate::common::fuzz::{
    Subject,
    datagram::{Datagram, Declaration, PlainDocument},
    rules::succeeds,
};

/// How many boots the only voter skips before it shares the vote.
const BOOTS_SKIPPED: u32 = 1000;

/// After more datagrams of a stranger, its request may be a recording from when it led.
const REQUEST_AGE_MAX: u32 = 16;

/// The stranger that a node with a leader has decided to ask what it remembers.
#[derive(Clone, Copy)]
pub struct AskedStranger {
    pub id: NodeId,
    pub run: Incarnation,
    /// The counter of its request, if that says that it leads.
    pub leads_at: Option<u32>,
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Returns whether a reply remembers a run or a vote that the node's state lacks.
    pub(super) fn is_outdated_by(&self, from: NodeId, reply: &Handshake) -> bool {
        let term = self.approved.term().0;
        let has_vote = reply.voted_term < term.max(1) || reply.voted_term == term && self.approved.vote() == Some(from);
        !has_vote || self.is_refused_by(reply.known)
    }

    /// Returns whether a peer that knows this run of the node would refuse the present one.
    pub fn is_refused_by(&self, known: Incarnation) -> bool {
        let own = self.node.incarnation();
        own != known && !succeeds(own, known)
    }

    /// Returns whether the node is joining, and may hear a cluster from before a recovery, where its id was another's.
    pub(super) fn must_doubt(&self, from: NodeId) -> bool {
        let document = &self.record.document;
        let others_may_answer = self.has_just_started() && document.members.len() > 1;
        document.origin == 0 && (self.kind_of(from) == MemberKind::NonMember || others_may_answer)
    }

    /// Checks that a peer's request retires the node if it names a datagram that the node has yet to send.
    pub(super) fn judge_snapshot(&self, datagram: &Datagram, request: &Handshake) {
        let Declaration { known, highest_counter, .. } = Declaration::parse(request);
        let is_credible = self.is_acceptable(datagram.from, datagram.sender) && known == self.node.incarnation();
        let counter = self.record.ledger.latest_counter(datagram.from);
        if !is_credible || highest_counter <= *counter.start() {
            self.expect_retired(false);
        } else if highest_counter > *counter.end() {
            self.expect_retired(true);
        }
    }

    pub(super) fn judge_reply_of_stranger(&mut self, datagram: &Datagram, reply: &Handshake) {
        require!(OneOrigin, reply.members_digest == self.record.document.origin, "accepts a reply without its origin");
        let leads_at = self.record.ledger.asked_stranger.take().and_then(|stranger| stranger.leads_at);
        let leads = leads_at.is_some_and(|request| (request..=request + REQUEST_AGE_MAX).contains(&datagram.counter));
        let has_met = reply.known.session.0 != 0;

        // A node with an intact state forgets a peer only to make room.
        let has_forgotten = has_met && self.approved.peers().len() < PEERS;
        if self.is_outdated_by(datagram.from, reply) {
            // A node that has joined a clone of the cluster knows later boots too, but no other salt.
            let is_lost = has_met && reply.known.salt != self.approved.salt();
            self.expect_retired(is_lost || leads || self.record.document.electorate().len() <= 1);
        } else if !(leads && has_forgotten && self.is_backed_now()) {
            self.expect_retired(false);
        } else if self.record.leases.end() > self.now && !self.options.has_exclusive_leases {
            self.expect_retired(true);
        }
    }

    pub(super) fn expect_retired(&self, is_outdated: bool) {
        let has_retired = self.node.state().is_retired();
        require!(OutdatedNodesRetire, has_retired || !is_outdated, "ignores that it is outdated");
        require!(OutdatedNodesRetire, is_outdated || !has_retired, "retires without proof that it is outdated");
    }

    /// Checks a new incarnation within a run. Only a leader takes one, before it shares the only vote.
    pub(super) fn judge_skipped_boots(&mut self, cause: Cause<'_>) {
        let is_alone = self.record.votes.role == Role::Leader && self.record.document.electorate().len() == 1;
        let is_joining = |id| matches!(self.kind_of(id), MemberKind::JoiningVoter | MemberKind::JoiningWitness);
        let hears_joiner = matches!(cause, Cause::Message(from, _) if is_joining(from));
        require!(IncarnationsAdvance, is_alone && hears_joiner, "changes its own incarnation without a reason");
        let is_far = self.node.state().boot().0 >= self.approved.boot().0 + BOOTS_SKIPPED;
        require!(OutdatedNodesRetire, is_far, "skips too few boots");

        self.record.has_skipped_boots = true;
        self.record.ledger.begin_incarnation();
        self.record.outbox.requests.clear();
        // The joiner must answer the new incarnation before it gets its vote.
        self.record.leases.forget_promises();
    }

    /// Checks that no copy of the state that can elect itself passes for a restart once the vote is shared.
    pub(super) fn judge_second_vote(&self, old: &PlainDocument, new: &PlainDocument) {
        let shares_vote = old.electorate() == [self.id].into() && new.electorate().len() > 1;
        require!(
            OutdatedNodesRetire,
            !shares_vote || self.record.has_skipped_boots,
            "shares the only vote without skipping boots"
        );
    }
}
