//! The invariants of a cluster whose members change. The simulator and the model checker share them.

use std::{collections::BTreeMap, sync::Arc};

use symphony_raft::{DocumentVersion, Election, Member, MemberKind, Node, NodeId, Role, Term};

/// What the invariants need to know of a node.
pub(crate) trait Observed {
    fn role(&self) -> Role;
    fn term(&self) -> Term;
    fn version(&self) -> DocumentVersion;
    fn members(&self) -> Vec<Member>;
    fn value(&self) -> &[u8];
}

macro_rules! observed {
    ($node:ident) => {
        impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Observed for $node<PEERS_MAX, VALUE_MAX> {
            fn role(&self) -> Role {
                self.role()
            }

            fn term(&self) -> Term {
                self.term()
            }

            fn version(&self) -> DocumentVersion {
                self.document().version()
            }

            fn members(&self) -> Vec<Member> {
                self.document().members().collect()
            }

            fn value(&self) -> &[u8] {
                self.document().value()
            }
        }
    };
}

observed!(Election);
observed!(Node);

/// All leaders and documents so far.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct History {
    leaders: BTreeMap<Term, NodeId>,
    documents: BTreeMap<DocumentVersion, Arc<Revision>>,
    /// The newest document that a leader has reported as committed.
    pub(crate) committed: DocumentVersion,
}

#[derive(Clone, Debug, Hash)]
struct Revision {
    /// The document that this one was made from.
    parent: DocumentVersion,
    members: Vec<Member>,
    value: Vec<u8>,
}

impl History {
    /// Checks node `id` after a call. It had the document `before` until then.
    pub(crate) fn observe(&mut self, id: NodeId, node: &dyn Observed, before: DocumentVersion) -> Result<(), String> {
        let (role, term, version) = (node.role(), node.term(), node.version());
        if version != before {
            let (mut members, value) = (node.members(), node.value());
            members.sort_by_key(|member| member.id);
            let new = || Arc::new(Revision { parent: before, members: members.clone(), value: value.to_vec() });
            let known = self.documents.entry(version).or_insert_with(new);
            if known.members != members || known.value != value {
                return Err(format!("a version has one content: {known:?}, and {members:?} with {value:?}"));
            }
        }
        let campaigns = matches!(role, Role::PreCandidate | Role::Candidate);
        if campaigns && !node.members().iter().any(|member| member.id == id && member.kind == MemberKind::Voter) {
            return Err(format!("only voters campaign: {id:?} has {:?}", node.members()));
        }
        if role != Role::Leader {
            return Ok(());
        }
        let first = *self.leaders.entry(term).or_insert(id);
        if first != id {
            return Err(format!("a term has one leader: {first:?} and {id:?} lead {term:?}"));
        }
        let committed = self.committed;
        if term >= committed.term && !self.descends(version, committed) {
            return Err(format!(
                "a commit is never lost: {id:?} leads {term:?} with {version:?}, without {committed:?}"
            ));
        }
        Ok(())
    }

    /// Checks a document that a leader reports as committed. `on_disk` returns the document that a node has saved.
    pub(crate) fn commit(
        &mut self,
        version: DocumentVersion,
        on_disk: impl Fn(NodeId) -> DocumentVersion,
    ) -> Result<(), String> {
        // A newer document that lacks this one could still win an election, and replace it.
        if let Some((rival, _)) = self.documents.range(version..).find(|(newer, _)| !self.descends(**newer, version)) {
            return Err(format!("a commit has no rival: {rival:?} was not made from {version:?}"));
        }
        if version > self.committed && !self.descends(version, self.committed) {
            return Err(format!("commits form one chain: {version:?} was not made from {:?}", self.committed));
        }
        if !self.documents[&version].has_majority(|id| on_disk(id) >= version) {
            return Err(format!("a majority has saved a commit: not {version:?}"));
        }
        self.committed = self.committed.max(version);
        Ok(())
    }

    /// Returns whether these nodes are a majority of the committed document, and of every change that may still
    /// succeed.
    pub(crate) fn is_majority(&self, is_up: impl Fn(NodeId) -> bool) -> bool {
        self.documents.range(self.committed..).all(|(_, entry)| entry.has_majority(&is_up))
    }

    /// Returns the members of a document; none if no node has had it.
    pub(crate) fn members(&self, version: DocumentVersion) -> &[Member] {
        self.documents.get(&version).map_or(&[], |revision| &revision.members)
    }

    /// Returns the number of documents that change their parent, and do not only give it another term.
    pub(crate) fn changes(&self) -> usize {
        self.documents.iter().filter(|(version, entry)| version.number > entry.parent.number.max(1)).count()
    }

    /// Returns whether a document was made from another one, or is the same.
    fn descends(&self, mut document: DocumentVersion, from: DocumentVersion) -> bool {
        while document > from {
            document = self.documents[&document].parent;
        }
        document == from
    }
}

impl Revision {
    fn has_majority(&self, counts: impl Fn(NodeId) -> bool) -> bool {
        let voters =
            self.members.iter().filter(|member| matches!(member.kind, MemberKind::Voter | MemberKind::Witness));
        2 * voters.clone().filter(|member| counts(member.id)).count() > voters.count()
    }
}
