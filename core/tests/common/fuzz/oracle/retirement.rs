//! Judges when the node retires, and that the only voter makes the copies of its state recognisable.

use std::sync::Arc;

use symphony_raft::{Alarm, DocumentVersion, Incarnation, MemberKind, NodeId, Role, secure::Handshake};

use super::Cause;
use crate::common::fuzz::{
    Subject,
    datagram::{Datagram, Declaration, PlainDocument},
    rules::succeeds,
};

/// How many boots the only voter skips before it shares the vote.
const BOOTS_SKIPPED: u32 = 1000;

/// After more datagrams of a stranger, its request may be a recording from when it led.
const REQUEST_AGE_DATAGRAMS_MAX: u32 = 16;

/// A stranger whose handshake reply the node awaits.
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
    fn must_doubt(&self, from: NodeId) -> bool {
        let document = &self.record.document;
        let others_may_answer = self.has_just_started() && document.members.len() > 1;
        document.origin == 0 && (self.kind_of(from) == MemberKind::NonMember || others_may_answer)
    }

    pub fn has_only_vote(&self) -> bool {
        self.record.document.electorate() == [self.id].into()
    }

    /// Checks whether the node has believed a peer whose reply calls it outdated.
    pub(super) fn judge_conflict_with_peer(&self, datagram: &Datagram) {
        let from = datagram.from;
        let is_met = self.known(from) != Some(Incarnation::default());
        let is_configured =
            self.approved.document().version() < DocumentVersion::FIRST && self.kind_of(from) != MemberKind::NonMember;
        let is_founder = self.approved.document().version() == DocumentVersion::FIRST
            && self.record.document.electorate().contains(&from);
        let may_lead = self.record.ledger.link(from).is_some_and(|link| link.statements.has_claimed_to_lead);

        if self.must_doubt(from) {
            self.expect_retired(false);
        } else if is_met || is_configured || is_founder || self.has_only_vote() {
            self.expect_retired(true);
        } else if !may_lead {
            self.expect_retired(false);
        }
    }

    /// Checks that a request makes the node start over if, and only if, it names a datagram that is yet to be sent.
    pub(super) fn judge_snapshot(&mut self, datagram: &Datagram, request: &Handshake) {
        self.expect_retired(false);
        let Declaration { known, highest_counter, .. } = Declaration::parse(request);
        let is_stranger = self.known(datagram.from).is_none();
        let is_of_cluster = request.members_digest != 0 && self.record.document.origin != 0;
        let is_heard = if is_stranger { is_of_cluster } else { self.is_acceptable(datagram.from, datagram.sender) };
        let counter = self.record.ledger.latest_counter(datagram.from);

        if self.node.state().boot() == self.approved.boot() {
            let is_proof = is_heard && known == self.node.incarnation() && highest_counter > *counter.end();
            return require!(NonceIsUnique, !is_proof, "goes on with used counters");
        }

        let names_this_run = (known.salt, known.boot) == (self.approved.salt(), self.approved.boot());
        let may_be_proof = is_heard && names_this_run && highest_counter > *counter.start();
        require!(CountsOnce, may_be_proof, "starts over without proof of a snapshot");
        let has_alarm = self.node.alarms().any(|alarm| alarm == Alarm::SnapshotResumed);
        require!(NonceIsUnique, has_alarm, "tells nobody of its repeated nonces");
        // The node keeps the latest time that it has seen.
        self.clock = self.now;
        self.judge_start(&Arc::clone(&self.approved));
    }

    pub(super) fn judge_reply_of_stranger(&mut self, datagram: &Datagram, reply: &Handshake) {
        require!(OneOrigin, reply.members_digest == self.record.document.origin, "accepts a reply without its origin");
        let leads_at = self.record.ledger.asked_stranger.take().and_then(|stranger| stranger.leads_at);
        let leads =
            leads_at.is_some_and(|request| (request..=request + REQUEST_AGE_DATAGRAMS_MAX).contains(&datagram.counter));
        let has_met = reply.known.session.0 != 0;

        // A node with an intact state forgets a peer only to make room.
        let has_forgotten = has_met && self.approved.peers().len() < PEERS;
        if self.is_outdated_by(datagram.from, reply) {
            // Any other stranger may be of an earlier founding, or have joined a clone of the cluster.
            self.expect_retired(leads || self.has_only_vote());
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
        let is_alone = self.record.votes.role == Role::Leader && self.has_only_vote();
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
        let shares_vote = old.electorate().len() == 1 && new.electorate().len() > 1;
        require!(
            OutdatedNodesRetire,
            !shares_vote || old.electorate().contains(&self.id) && self.record.has_skipped_boots,
            "shares the only vote without skipping boots"
        );
    }
}
