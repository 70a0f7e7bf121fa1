//! The document that all members share: who they are, and one small value.

use heapless::Vec;
use serde::{Deserialize, Serialize};

use crate::{
    config::Member,
    error::ChangeError,
    event::MemberChange,
    types::{MemberKind, NodeId, Term},
};

/// The version of a [`Document`]. Of two documents, the one with the later term is newer, and in one term the one with
/// the higher number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct DocumentVersion {
    /// The term of the leader that wrote the document.
    pub term: Term,
    /// Increases by one with every change.
    #[serde(serialize_with = "crate::encoding::varint")]
    pub number: u64,
}

impl DocumentVersion {
    /// The version of a node that has no document.
    pub(crate) const NONE: Self = Self { term: Term(0), number: 0 };

    /// The version of the members that a cluster begins with.
    pub const FIRST: Self = Self { term: Term(0), number: 1 };
}

/// The members of the cluster and one small value, as one node knows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Document<const PEERS_MAX: usize, const VALUE_MAX: usize = 0> {
    pub(crate) version: DocumentVersion,
    /// See [`Self::origin`].
    pub(crate) origin: u32,
    /// The node that has this copy. Its kind is [`MemberKind::NonMember`] if the document does not list it.
    pub(crate) own: Member,
    /// The other members.
    pub(crate) others: Vec<Member, PEERS_MAX>,
    pub(crate) value: Vec<u8, VALUE_MAX>,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Document<PEERS_MAX, VALUE_MAX> {
    /// The longest encoding in bytes: version, origin, members, value.
    pub(crate) const SIZE_MAX: usize = 10 + 10 + 5 + 4 + (1 + PEERS_MAX * 4) + (2 + VALUE_MAX);

    pub(crate) const fn new() -> Self {
        Self {
            version: DocumentVersion::NONE,
            origin: 0,
            own: Member::outside(NodeId(0)),
            others: Vec::new(),
            value: Vec::new(),
        }
    }

    /// Returns a document with these parts; none if there is no room. For tests of what follows from it.
    #[cfg(feature = "messages")]
    #[must_use]
    pub fn with(version: DocumentVersion, origin: u32, own: Member, others: &[Member], value: &[u8]) -> Option<Self> {
        let (others, value) = (Vec::from_slice(others).ok()?, Vec::from_slice(value).ok()?);
        Some(Self { version, origin, own, others, value })
    }

    /// Returns the version.
    #[must_use]
    pub const fn version(&self) -> DocumentVersion {
        self.version
    }

    /// Returns the digest of the cluster's first document; zero in a joining node that has not met a member yet.
    ///
    /// Nodes with different origins are different clusters, and refuse each other. Each of these clusters may have a
    /// leader, so a system that checks fencing tokens should accept only one origin: see [`Term::recoveries`].
    #[must_use]
    pub const fn origin(&self) -> u32 {
        self.origin
    }

    /// Returns all members.
    pub fn members(&self) -> impl Iterator<Item = Member> + Clone + '_ {
        let own = Some(self.own).filter(|own| own.kind != MemberKind::NonMember);
        own.into_iter().chain(self.others.iter().copied())
    }

    /// Returns the value.
    #[must_use]
    pub fn value(&self) -> &[u8] {
        &self.value
    }

    /// Returns the entry of a node; its kind is [`MemberKind::NonMember`] if the document does not list it.
    #[inline(never)] // Saves 200 bytes on a Cortex-M3.
    pub(crate) fn member(&self, id: NodeId) -> Member {
        if id == self.own.id {
            return self.own;
        }
        self.others.iter().find(|member| member.id == id).copied().unwrap_or(Member::outside(id))
    }

    /// Returns whether a node is a member.
    #[cfg_attr(target_os = "none", inline(never))] // Saves a supervised node 60 bytes on a Cortex-M3.
    pub(crate) fn lists(&self, id: NodeId) -> bool {
        self.member(id).kind != MemberKind::NonMember
    }

    /// Returns the number of members that have a vote.
    pub(crate) fn votes(&self) -> u32 {
        self.count(MemberKind::Voter) + self.count(MemberKind::Witness)
    }

    /// Returns whether this document has more members or a longer value than `other`.
    pub(crate) fn outgrows(&self, other: &Self) -> bool {
        self.members().count() > other.members().count() || self.value.len() > other.value.len()
    }

    /// Returns the number of members after a change.
    pub(crate) fn count_members_after(&self, change: Option<MemberChange>) -> usize {
        let (changed, stays) = match change {
            None => (None, false),
            Some(MemberChange::Set(member)) => (Some(member.id), true),
            Some(MemberChange::Remove(id)) => (Some(id), false),
        };
        self.members().filter(|member| Some(member.id) != changed).count() + usize::from(stays)
    }

    /// Adds, changes or removes a member. After an error, the document must not be used.
    pub(crate) fn set_member(&mut self, member: Member) -> Result<(), ChangeError> {
        if member.kind == MemberKind::NonMember && self.member(member.id).kind == MemberKind::NonMember {
            return Err(ChangeError::UnknownMember(member.id));
        }
        if member.id == self.own.id {
            self.own = member;
        } else {
            self.others.retain(|other| other.id != member.id);
            if member.kind != MemberKind::NonMember {
                self.others.push(member).map_err(|_| ChangeError::TooManyMembers)?;
            }
        }
        let (voters, witnesses) = (self.count(MemberKind::Voter), self.count(MemberKind::Witness));
        let future_voters = voters + self.count(MemberKind::JoiningVoter);
        let future_witnesses = witnesses + self.count(MemberKind::JoiningWitness);
        if voters == 0 {
            Err(ChangeError::LastVoter)
        } else if witnesses > voters || future_witnesses > future_voters {
            Err(ChangeError::TooManyWitnesses)
        } else {
            Ok(())
        }
    }

    /// Decodes another node's copy, and returns it as node `id` keeps it; none if there is no room for it.
    pub(crate) fn decode_for(id: NodeId, bytes: &[u8]) -> Option<Self> {
        let ((version, origin, sender, count), mut rest) =
            postcard::take_from_bytes::<(DocumentVersion, u32, Member, u32)>(bytes).ok()?;
        let listed = (0..count).map(|_| {
            let member;
            (member, rest) = postcard::take_from_bytes(rest).ok()?;
            Some(member)
        });
        let (own, others) = Self::members_for(id, sender, listed)?;
        let (value, []) = postcard::take_from_bytes(rest).ok()? else { return None };
        Some(Self { version, origin, own, others, value })
    }

    /// Returns the document as node `id` keeps it; none if there is no room for its members.
    #[cfg(feature = "messages")]
    pub(crate) fn kept_by(self, id: NodeId) -> Option<Self> {
        let (own, others) = Self::members_for(id, self.own, self.others.iter().copied().map(Some))?;
        Some(Self { own, others, ..self })
    }

    /// Splits the members of `sender`'s copy into node `id` and the others; none if one is missing or has no room.
    ///
    /// The copy of a removed node lists all members as others, so it may need one place more than the result.
    fn members_for(
        id: NodeId,
        sender: Member,
        listed: impl Iterator<Item = Option<Member>>,
    ) -> Option<(Member, Vec<Member, PEERS_MAX>)> {
        let (mut own, mut others) = (Member::outside(id), Vec::new());
        for member in listed {
            let member = member?;
            if member.id == id {
                own = member;
            } else {
                others.push(member).ok()?;
            }
        }
        if sender.id == id {
            own = sender;
        } else if sender.kind != MemberKind::NonMember {
            others.push(sender).ok()?;
        }
        Some((own, others))
    }

    #[cfg_attr(target_os = "none", inline(never))] // Saves a supervised node 320 bytes on a Cortex-M3.
    pub(crate) fn count(&self, kind: MemberKind) -> u32 {
        u32::from(self.own.kind == kind) + self.others.iter().map(|member| u32::from(member.kind == kind)).sum::<u32>()
    }
}
