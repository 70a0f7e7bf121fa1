//! Changes of the document, which holds the members and the shared value.
//!
//! There is no log: each node keeps only the newest document that it has seen. A follower *confirms* a document by
//! saving it and naming its version in a heartbeat reply. The rules follow Schultz, Dardik and Tripakis, "Design and
//! Analysis of a Logless Dynamic Reconfiguration Protocol" (2021):
//!
//! | | rule | function |
//! |---|---|---|
//! | 1 | A voter refuses a candidate with an older document, and sends it the newer one | `refusal`, `compare_documents` |
//! | 2 | A candidate counts the voters of one document, so a newer document ends its candidacy | `receive_document` |
//! | 3 | Before its first change, a leader writes its own term into the document | `write_own_term` |
//! | 4 | A change affects one member at most, and waits until the previous document is committed, unless it only shrinks one that is stuck | `propose`, `shrinks_stuck_document` |
//! | 5 | Every node except a leader accepts a newer document from any peer | `receive_document` |
//! | 6 | A document is *committed* when a majority of its voters confirms it while they are in the document's term | `is_committed` |
//! | 7 | The leader's latest document decides who counts for its lease | `quorum_time` |
//! | 8 | Nodes that began with different documents refuse each other | `Connections::handle_reply` |
//!
//! If members and value never change, no leader writes a document, and an election needs no extra save.

use super::{Election, Peer, Pending, RoleState, Sender};
use crate::{
    config::Member,
    document::{Document, DocumentVersion},
    error::ChangeError,
    event::{Change, MemberChange},
    quorum::{VoterSet, majority},
    stats::Reason,
    time::{Duration, Instant},
    types::{MemberKind, NodeId},
};

/// How a leader changes the document.
impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Proposes a change: see [`crate::Node::change`].
    ///
    /// # Errors
    /// [`ChangeError`]: members and value are as before.
    #[cfg(feature = "messages")]
    pub fn change(&mut self, now: Instant, change: &Change<'_>) -> Result<DocumentVersion, ChangeError> {
        self.change_within_room(now, change, VoterSet::EMPTY)
    }

    /// Proposes a change. The peers in `with_room` have declared that they can hold its result.
    pub(crate) fn change_within_room(
        &mut self,
        now: Instant,
        change: &Change<'_>,
        with_room: VoterSet,
    ) -> Result<DocumentVersion, ChangeError> {
        self.advance(now);
        let member = change.member.map(|change| match change {
            MemberChange::Remove(id) => Member::outside(id),
            MemberChange::Set(member) if self.document().member(member.id).kind.has_vote() => member,
            // The node may not be running yet, so it starts without a vote: see `complete_changes`.
            MemberChange::Set(member) => Member { kind: member.kind.joining(), ..member },
        });
        self.propose(member, change.value, with_room)?;
        Ok(self.document().version)
    }

    /// Writes the next document, with this member and this value.
    fn propose(
        &mut self,
        member: Option<Member>,
        value: Option<&[u8]>,
        with_room: VoterSet,
    ) -> Result<(), ChangeError> {
        if let Some(to) = self.leadership().ok_or(ChangeError::NotLeader)?.successor {
            // Voters would refuse the successor, which lacks the new document.
            return Err(ChangeError::HandingOver { to });
        }

        let mut next = self.document().clone();
        if let Some(value) = value {
            next.value = heapless::Vec::from_slice(value).map_err(|_| ChangeError::ValueTooLong)?;
        }
        let is_valid = member.map_or(Ok(()), |member| next.set_member(member));
        let keeps_votes = next.votes() == self.document().votes();

        // Lists that differ by one voter share a voter in all their majorities, so they cannot elect two leaders. Lists
        // that are two changes apart can. So the present document must be committed, and no older one can win.
        if !(self.is_committed() || is_valid.is_ok() && keeps_votes && self.shrinks_stuck_document(&next)) {
            self.write_own_term();
            let late = self.peers.iter().find(|peer| peer.member.kind.has_vote() && !peer.has_document);
            return Err(ChangeError::InProgress { waiting_for: late.map(|peer| peer.member.id) });
        }
        is_valid?;

        if member.is_some() && !self.hears_majority_of(&next) {
            // The change could never be committed, and this leader would lose its quorum.
            return Err(ChangeError::NoQuorum);
        }
        self.check_room(&next, with_room)?;
        if !keeps_votes && !self.may_change_votes() {
            // An exclusive lease still rests on the voters before the last change.
            return Err(ChangeError::InProgress { waiting_for: None });
        }

        next.version.number = next.version.number.saturating_add(1);
        self.publish(next);
        Ok(())
    }

    /// Returns whether `next` has fewer members or a shorter value than this leader's document, which has not been
    /// committed for an election timeout.
    ///
    /// That document may be too large for a voter. Then only a smaller one can ever be committed. It is safe without a
    /// committed predecessor if it has the same voters, because it has the same majorities.
    fn shrinks_stuck_document(&self, next: &Document<PEERS_MAX, VALUE_MAX>) -> bool {
        let stuck = self.document();
        stuck.version.term == self.term()
            && self.is_confirmation_overdue()
            && (next.members().count(), next.value.len()) < (stuck.members().count(), stuck.value.len())
    }

    /// Returns whether this leader's document is an election timeout old, so that every healthy peer has confirmed it.
    pub(super) fn is_confirmation_overdue(&self) -> bool {
        let timing = &self.settings.timing;
        let age = self.leadership().map_or(0, |leadership| leadership.document_age);
        timing.heartbeat_interval * age >= timing.election_timeout_max
    }

    /// Returns whether this leader could keep its quorum with the voters of `document`.
    fn hears_majority_of(&self, document: &Document<PEERS_MAX, VALUE_MAX>) -> bool {
        u32::from(document.own.kind.has_vote()) + self.answering_voters(document) >= majority(document.votes())
    }

    /// Returns how many peers answer this leader and have a vote in `document`.
    fn answering_voters(&self, document: &Document<PEERS_MAX, VALUE_MAX>) -> u32 {
        let mut heard = 0;
        for peer in &self.peers {
            heard += u32::from(self.answers(peer) && document.member(peer.member.id).kind.has_vote());
        }
        heard
    }

    /// Returns whether a peer has answered this leader within the last election timeout.
    pub(super) fn answers(&self, peer: &Peer) -> bool {
        // `answered_heartbeat_at` starts at the time of the election, so it alone does not prove an answer.
        let has_answered = peer.has_document || peer.promised_until > Instant::MIN;
        has_answered && self.now - peer.answered_heartbeat_at < self.settings.timing.election_timeout_max
    }

    /// Returns whether the peer with this id [answers](Self::answers).
    pub(crate) fn is_answered_by(&self, id: NodeId) -> bool {
        self.peers.iter().any(|peer| peer.member.id == id && self.answers(peer))
    }

    /// Returns the latest document that this node, as a leader, has known to be committed.
    pub(crate) const fn committed(&self) -> DocumentVersion {
        self.committed
    }

    /// Publishes the inherited document again under this leader's term, once per leadership.
    ///
    /// An earlier leader may have left an uncommitted change on a few nodes. Versions are ordered by term first, so
    /// the document with this leader's term is newer than that change. Once it is committed, that change can no longer
    /// win an election.
    fn write_own_term(&mut self) {
        if self.document().version.term < self.term() {
            self.publish(self.document().clone());
        }
    }

    /// Stores a document under this leader's term and sends it to the peers.
    fn publish(&mut self, mut document: Document<PEERS_MAX, VALUE_MAX>) {
        let grows = document.outgrows(self.document());
        let leaves_one_vote = self.quorum > 1 && document.votes() == 1;
        document.version.term = self.term();
        if let Some(leadership) = self.leadership_mut() {
            leadership.document_age = 0;
        }
        self.persistence.set_document(document);
        self.update_peers();
        for peer in &mut self.peers {
            peer.has_document = false;
            peer.has_room &= !grows;
            if leaves_one_vote && !peer.member.kind.has_vote() {
                // A joiner must answer again, so that this node skips boots before it shares the vote: see
                // `Node::must_skip_boots_for`.
                peer.promised_until = Instant::MIN;
            }
            peer.send(Pending::Document);
        }
        // The timer was set for the previous voters, so check the quorum again at once.
        self.check_quorum_at(self.now);
    }

    /// Returns whether a peer must not get this leader's document before it is committed, because the document removes
    /// the peer and leaves no quorum without this leader. If this leader died now, the peer would spread the document,
    /// and the survivors could elect nobody.
    pub(super) fn withholds_document_from(&self, peer: usize) -> bool {
        let version = self.document().version;
        let is_removed = |peer: &Peer| peer.member.kind == MemberKind::NonMember && self.committed <= peer.document;
        matches!(self.role, RoleState::Leader(_))
            && (version.term == self.term() && version != self.committed)
            && self.peers.get(peer).is_some_and(is_removed)
            && self.answering_voters(self.document()) < self.quorum
    }

    /// Returns whether a peer has shown in the last `time` that it has this leader's document, or catches up.
    pub(super) fn has_kept_up(&self, peer: &Peer, time: Duration) -> bool {
        let lag = self.settings.timing.heartbeat_interval * peer.lag.into();
        peer.lag < u16::MAX && lag < time
    }

    /// Counts the age of this leader's document and the lag of its peers. Instants would make a
    /// [`crate::Node`] larger.
    pub(super) fn count_heartbeat_interval(&mut self) {
        if let Some(leadership) = self.leadership_mut() {
            leadership.document_age = leadership.document_age.saturating_add(1);
        }
        for peer in &mut self.peers {
            peer.lag = peer.lag.saturating_add(1);
        }
    }

    /// Counts a heartbeat reply as a confirmation, if it has this leader's term and document.
    pub(super) fn handle_confirmation(&mut self, from: &Sender) {
        let confirms = from.is_current && from.document == self.document().version;
        if confirms
            && let Some(peer) = self.peers.get_mut(from.index)
            && !peer.has_document
        {
            peer.has_document = true;
            if self.successor() == Some(from.member.id) {
                // The request to the successor has waited for this confirmation.
                self.send_to(from.member.id, Pending::TimeoutNow);
            }
            self.update_commitment();
        }
    }

    /// Records that this leader's document is committed, if it has just reached a majority.
    fn update_commitment(&mut self) {
        let version = self.document().version;
        if self.committed != version && matches!(self.role, RoleState::Leader(_)) && self.is_committed() {
            self.committed = version;
            // Removed members may learn of it now: see `withholds_document_from`.
            let removed = self.peers.iter_mut().filter(|peer| peer.member.kind == MemberKind::NonMember);
            removed.for_each(|peer| peer.send(Pending::Document));
            self.complete_changes();
        }
    }

    /// Returns whether the document has this leader's term, and a majority of its voters has confirmed it. The leader
    /// counts itself once it has saved the document.
    pub(crate) fn is_committed(&self) -> bool {
        let Document { version, own, .. } = self.document();
        let own_vote = own.kind.has_vote() && self.persistence.saved_document() == *version;
        let others = self.peers.iter().filter(|peer| peer.member.kind.has_vote() && peer.has_document).count();
        version.term == self.term() && usize::from(own_vote) + others >= self.quorum as usize
    }

    /// Takes the second step of the changes that need two:
    ///
    /// - A joining member gets its vote.
    /// - A leader that is no longer a voter hands over, once that change is committed.
    ///
    /// A step that is refused now is tried again at the next heartbeat.
    pub(super) fn complete_changes(&mut self) {
        // The only voter must skip boots before it shares the vote (see `Node::must_skip_boots_for`), and does that only
        // while it leads. So if another node has the only vote, this leader gives no joiner a vote.
        let leaves_it_to_successor = self.quorum == 1 && !self.has_only_vote();
        for index in 0..self.peers.len() {
            let Some(peer @ &Peer { member, .. }) = self.peers.get(index) else { break };
            let kind = member.kind.joined();
            // A joiner that has stopped answering would count against the majority.
            let keeps_up = self.has_kept_up(peer, self.settings.timing.heartbeat_interval * 2);
            // The lease may depend on the joiner from now on, so it must have given its promise.
            if kind != member.kind && keeps_up && peer.promised_until > self.now && !leaves_it_to_successor {
                let _ = self.propose(Some(Member { kind, ..member }), None, VoterSet::EMPTY);
            }
        }
        if self.document().own.kind != MemberKind::Voter && self.is_committed() {
            let _ = self.transfer(None);
        }
    }
}

/// How documents spread.
impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Enters the document's term if that is later. Then accepts a newer document, unless this node still leads.
    pub(crate) fn receive_document(&mut self, from: NodeId, document: Document<PEERS_MAX, VALUE_MAX>) {
        self.end_isolation();
        let term = document.version.term;
        if term > self.term() {
            self.enter_term(term, Reason::HigherTerm { from, term });
        }
        if matches!(self.role, RoleState::Leader(_)) || document.version <= self.document().version {
            // A leader replaces a newer document by its own: see `compare_documents`.
            return;
        }

        self.persistence.set_document(document);
        self.update_peers();
        if !matches!(self.role, RoleState::Follower) {
            // The votes so far were counted among the previous members, so the campaign starts over.
            self.become_follower(Reason::MembersChanged { from });
            if self.may_campaign() {
                self.start_pre_vote();
            }
        }
    }

    /// Confirms a document that was just saved: a follower tells its leader, and a leader counts itself.
    pub(super) fn confirm_document(&mut self) {
        if let Some(leader) = self.leader {
            self.send_to(leader, Pending::HeartbeatReply);
        }
        self.update_commitment();
    }

    /// Processes the version that every message carries. A peer with an older document gets this node's document.
    pub(super) fn compare_documents(&mut self, from: usize, theirs: DocumentVersion) {
        if theirs == self.document().version {
            if let Some(peer) = self.peers.get_mut(from) {
                peer.document = theirs;
                peer.lag = 0;
                peer.has_room = true;
            }
            return;
        }
        if matches!(self.role, RoleState::Leader(_)) && theirs > self.document().version {
            // The peer has an uncommitted change of an earlier leader. Only a document of a later term can replace it.
            self.write_own_term();
        }
        let own = self.document().version;
        if let Some(peer) = self.peers.get_mut(from) {
            // Without a recent version to compare with, the peer may have saved its document long ago.
            let catches_up = theirs > peer.document
                && theirs.term == own.term
                && peer.document != DocumentVersion::NONE
                && self.now - peer.answered_heartbeat_at < self.settings.timing.election_timeout_min;
            if catches_up {
                peer.lag = 0;
            }
            peer.document = theirs;
            if theirs < own {
                peer.send(Pending::Document);
            }
        }
    }

    /// Tells all peers which document this node has. Called instead of a campaign, in a node that may not campaign.
    ///
    /// Such a node, a witness for example, would otherwise be silent. But it may have the only copy of the newest
    /// document, or it may have missed the document that adds the present leader.
    pub(super) fn announce_version(&mut self) {
        for peer in &mut self.peers {
            peer.send(Pending::CompareDocuments);
        }
        // Back off as a candidate without a quorum does, because a removed node never hears a leader again.
        self.rounds.without_quorum = self.rounds.without_quorum.saturating_add(1);
        self.start_round_timer();
    }

    /// Answers the announcement of a newer document with this node's older version. The peer then sends its document.
    pub(super) fn answer_announcement(&mut self, from: &Sender) {
        if from.document > self.document().version {
            self.send_to(from.member.id, Pending::CompareDocuments);
        }
    }

    /// Makes an unknown node of this cluster a peer without a vote, if there is room.
    ///
    /// This node may have been down while all members that it knows were replaced. Then only an unknown node can send
    /// it the present document.
    pub fn admit(&mut self, id: NodeId) {
        self.persistence.admit(id);
        self.update_peers();
    }

    /// Records which cluster this node joins: see [`Document::origin`].
    pub(crate) const fn set_origin(&mut self, origin: u32) {
        self.persistence.set_origin(origin);
    }

    /// Derives `peers` and `quorum` from the persistent state. A peer that stays keeps its index and its timestamps.
    pub(super) fn update_peers(&mut self) {
        let state = self.persistence.state();
        self.quorum = majority(state.document.votes());
        for (index, known) in state.peers.iter().enumerate() {
            let member = state.document.member(known.id);
            match self.peers.get_mut(index) {
                Some(peer) if peer.member == member => {}
                Some(peer) if peer.member.id == known.id => (peer.member, peer.lag) = (member, u16::MAX),
                Some(peer) => *peer = Peer::new(member, self.now),
                None => drop(self.peers.push(Peer::new(member, self.now))),
            }
        }
    }
}
