//! Judges the documents that the node takes, writes and reports as committed.

use std::{collections::BTreeSet, sync::Arc};

use symphony_raft::{Body, DocumentVersion, Member, MemberChange, MemberKind, Message, NodeId, Role};

use super::Cause;
use crate::common::fuzz::{
    Subject,
    datagram::{Content, Datagram, PlainDocument},
    journal::Entry,
};

/// The documents of the node's leaderships.
#[derive(Clone, Default)]
pub struct Commits {
    /// The versions that peers have named in a heartbeat reply of the version's term.
    confirmations: BTreeSet<(NodeId, DocumentVersion)>,
    /// The versions that a majority has confirmed.
    committed: BTreeSet<DocumentVersion>,
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    pub(super) fn record_commits(&mut self, cause: Cause<'_>) {
        if self.record.votes.role != Role::Leader || matches!(cause, Cause::Other) {
            return;
        }
        let version = self.version_in_own_term();
        let Commits { confirmations, committed } = &mut self.record.commits;
        if let Cause::Message(from, Message { term, document, body: Body::HeartbeatReply { .. } }) = cause
            && (term, document) == (version.term, version)
        {
            confirmations.insert((from, version));
        }
        if self.saved.document().version() == version {
            confirmations.insert((self.id, version));
        }
        if self.record.document.has_majority(|id| confirmations.contains(&(id, version))) {
            committed.insert(version);
        }
    }

    pub(super) fn judge_commit(&self, version: DocumentVersion) {
        let is_committed = self.record.commits.committed.contains(&version);
        require!(DocumentsAdvance, is_committed, "reports a commit that no majority has confirmed in its term");
    }

    pub(super) fn judge_document(&mut self, cause: Cause<'_>, has_state_changed: bool) {
        let old = &self.record.document;
        let has_changed = has_state_changed && self.node.document() != self.approved.document();
        let new = if has_changed { Arc::new(PlainDocument::new(self.node.document())) } else { Arc::clone(old) };
        require!(OneOrigin, old.origin == 0 || new.origin == old.origin, "changes its origin");

        let leads = self.node.role() == Role::Leader;
        match cause {
            Cause::Datagram(Datagram { content: Content::Document(sent), .. }, _) => {
                let expected = if sent.version > old.version && !leads { sent } else { old };
                let is_right = *new == *expected || !sent.is_regular() && new.version == expected.version;
                require!(DocumentsAdvance, is_right, "has {new} instead of {expected}");
            }
            Cause::Datagram(Datagram { content: Content::Reply(reply), .. }, true) => {
                let expected = PlainDocument { origin: reply.members_digest, ..PlainDocument::clone(old) };
                require!(OneOrigin, *new == expected, "has {new} instead of {expected}");
            }
            _ if has_changed || matches!(cause, Cause::Change(..)) => {
                self.note(Entry::Wrote(Arc::clone(&new)));
                require!(DocumentsAdvance, self.record.votes.role == Role::Leader, "writes a document without leading");
                self.judge_written(cause, old, &new);
            }
            _ => {}
        }
        if has_changed {
            self.record.has_skipped_boots &= new.electorate().len() == 1;
            self.record.document = new;
            self.end_assumed_promise();
        }
    }

    /// Returns whether the node has room for a document.
    pub fn has_room_for(&self, document: &PlainDocument) -> bool {
        document.members.iter().filter(|member| member.id != self.id).count() <= PEERS && document.value.len() <= VALUE
    }

    /// Returns the version of the document once the leader has written its term into it.
    fn version_in_own_term(&self) -> DocumentVersion {
        DocumentVersion { term: self.approved.term(), ..self.record.document.version }
    }

    fn judge_written(&self, cause: Cause<'_>, old: &PlainDocument, new: &PlainDocument) {
        let base = self.version_in_own_term();
        require!(DocumentsAdvance, new.version > old.version && new.version.term == base.term, "writes an old version");
        if !old.is_regular() {
            return;
        }
        self.judge_contents(cause, old, new);
        if new.version == base && new.members == old.members && new.value == old.value {
            return;
        }

        require!(HandoverIsFinal, self.record.leases.successor().is_none(), "writes after it has sent TimeoutNow");
        let changed_votes = old.electorate().symmetric_difference(&new.electorate()).count();
        require!(DocumentsAdvance, changed_votes <= 1, "changes {changed_votes} votes at once");
        if changed_votes > 0 {
            self.expect_free_to_change_voters(old);
            self.judge_second_vote(old, new);
        }

        // A document that is too large for a voter is never committed, so a smaller one may replace it.
        let size = |document: &PlainDocument| (document.members.len(), document.value.len());
        let only_shrinks = changed_votes == 0 && old.version == base && size(new) < size(old);
        let is_committed = self.record.commits.committed.contains(&base);
        require!(
            DocumentsAdvance,
            is_committed || only_shrinks,
            "changes a document that is not committed in its term"
        );

        let can_elect = new.count(MemberKind::Voter) >= new.count(MemberKind::Witness).max(1);
        require!(DocumentsAdvance, can_elect || new.members == old.members, "leaves a majority without a voter");
    }

    /// Checks that a leader writes what its program has asked for. On its own, it only gives joiners their vote.
    fn judge_contents(&self, cause: Cause<'_>, old: &PlainDocument, new: &PlainDocument) {
        let mut expected = PlainDocument { version: new.version, ..old.clone() };
        if let Cause::Change(change, version) = cause {
            expected.version = version;
            expected.value = change.value.unwrap_or(&old.value).to_vec();
            if let Some(MemberChange::Remove(id) | MemberChange::Set(Member { id, .. })) = change.member {
                expected.members.retain(|member| member.id != id);
            }
            if let Some(MemberChange::Set(member)) = change.member {
                let kind = if old.electorate().contains(&member.id) { member.kind } else { joining(member.kind) };
                expected.members.extend((kind != MemberKind::NonMember).then_some(Member { kind, ..member }));
                expected.members.sort_by_key(|member| member.id);
            }
        } else {
            for member in &mut expected.members {
                let kind = new.member(member.id).kind;
                if joining(kind) == member.kind && self.record.leases.promised_until(member.id) > Some(self.now) {
                    member.kind = kind;
                }
            }
        }
        require!(DocumentsAdvance, *new == expected, "should have written {expected}");
    }
}

/// Returns what a new member of this kind is at first.
const fn joining(kind: MemberKind) -> MemberKind {
    match kind {
        MemberKind::Voter => MemberKind::JoiningVoter,
        MemberKind::Witness => MemberKind::JoiningWitness,
        other => other,
    }
}
