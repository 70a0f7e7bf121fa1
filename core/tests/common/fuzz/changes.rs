//! Events that change the members and the shared value.

use arbitrary::{Result, Unstructured};
use symphony_raft::{
    Body, Change, DATAGRAM_SIZE_MAX, Document, DocumentVersion, Member, MemberChange, MemberKind, Message, NodeId, Role,
};

use super::{DOCUMENT, Subject, TIMEOUT_MIN, any_member, any_term, ms};

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Proposes any change. Only a leader accepts one, and it gives or takes one vote at most.
    pub(super) fn propose(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let (id, length) = (any_member(u)?, u.int_in_range(0..=VALUE + 1)?);
        let members = [None, Some(MemberChange::Remove(id)), Some(MemberChange::Set(any_entry(u, id)?))];
        let change = Change { member: *u.choose(&members)?, value: u.arbitrary::<bool>()?.then_some(u.bytes(length)?) };
        let old = self.node.document().clone();
        let result = self.node.change(self.now, &change);
        let new = self.node.document();
        if let Ok(version) = result {
            assert_eq!((self.node.role(), old.version().term), (Role::Leader, self.node.term()));
            assert_eq!(version, DocumentVersion { number: old.version().number.saturating_add(1), ..old.version() });
            assert_eq!(new.value(), change.value.unwrap_or(old.value()));
            let is_other = |member: &Member| member.id != id;
            assert!(new.members().filter(is_other).eq(old.members().filter(is_other)), "other members have changed");
        } else {
            assert!(new.members().eq(old.members()) && new.value() == old.value(), "a refused change has an effect");
        }
        self.check();
        Ok(())
    }

    /// Lets all peers confirm the node's document.
    pub(super) fn confirm(&mut self) {
        let confirmation = self.confirmation();
        for from in (1..=5).map(NodeId) {
            self.receive(from, confirmation);
        }
    }

    /// Returns the heartbeat reply of a peer that has saved the node's document.
    pub(super) fn confirmation(&self) -> Message {
        let sent = self.now;
        let body = Body::HeartbeatReply { echo: Some(sent), sent, promise: ms(TIMEOUT_MIN), available: true };
        Message { term: self.node.term(), document: self.node.document().version(), body }
    }

    /// Passes in any document, even one that no leader would write.
    pub(super) fn receive_document(&mut self, u: &mut Unstructured<'_>) -> Result<()> {
        let from = any_member(u)?;
        let others = (0..u.int_in_range(0..=7)?).map(|_| any_member(u).and_then(|id| any_entry(u, id)));
        let others = others.collect::<Result<Vec<_>>>()?;
        let (version, origin) = (self.any_version(u)?, self.node.document().origin());
        let document = Document::<7, 1>::with(version, origin, any_entry(u, from)?, &others, u.bytes(1)?).unwrap();
        self.receive_content(from, DOCUMENT, postcard::to_slice(&document, &mut [0; DATAGRAM_SIZE_MAX]).unwrap());
        Ok(())
    }

    /// Returns the version of the node's document, or now and then another one.
    pub(super) fn any_version(&self, u: &mut Unstructured<'_>) -> Result<DocumentVersion> {
        if u.ratio(2, 3)? {
            return Ok(self.node.document().version());
        }
        Ok(DocumentVersion { term: any_term(u, self.node.term())?, number: u.int_in_range(0..=9)? })
    }

    pub(super) fn check_document(&self) {
        let (old, new) = (self.before.document(), self.node.document());
        assert!(new.version() > old.version() || new == old, "the document has changed, and is not newer");
        assert!(new.version().term <= self.node.term());
        let is_voter = new.members().any(|member| member.id == self.id && member.kind == MemberKind::Voter);
        // A leader that gives up its vote leads until it has handed over.
        let has_left = self.node.role() == Role::Leader && new.version().term == self.node.term();
        assert!(self.node.role() == Role::Follower || is_voter || has_left);
    }
}

fn any_entry(u: &mut Unstructured<'_>, id: NodeId) -> Result<Member> {
    use MemberKind::{JoiningVoter, JoiningWitness, NonMember, Observer, Voter, Witness};
    let kind = *u.choose(&[Voter, Voter, Witness, Observer, JoiningVoter, JoiningWitness, NonMember])?;
    Ok(Member { id, kind, priority: u.int_in_range(0..=3)? })
}
