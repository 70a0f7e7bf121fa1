//! What a node says about its own health and that of one other member, in 14 bits of its handshake requests.
//!
//! Zero means that nothing is wrong. Nodes without a supervisor send zero, and ignore the bits.
//! `docs/protocol.md` has the layout.

use crate::{Document, NodeId};

const CANNOT_SAVE: u16 = 1;
const CANNOT_WORK: u16 = 2;

const FINDING_SHIFT: u32 = 2;
const FINDING_MASK: u16 = 0b111;
const UNREACHABLE: u16 = 1;
const RESTARTING: u16 = 2;
const SILENT: u16 = 3;
const SEVERAL_SILENT: u16 = 4;
const WEARING: u16 = 5;

const NAME_SHIFT: u32 = 5;
const RANK_BITS: u32 = 6;
const ID_MASK: u16 = 0b111;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Report(pub(super) u16);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// This member does not answer the follower's probes.
    Unreachable(NodeId),
    Restarting(NodeId),
    /// This member does not answer the leader.
    Silent(NodeId),
    SeveralSilent,
    /// This member, which is the follower itself, saves too often.
    Wearing(NodeId),
}

impl Report {
    pub(super) const NONE: Self = Self(0);

    pub(super) fn new<const P: usize, const V: usize>(finding: Option<Finding>, document: &Document<P, V>) -> Self {
        let (kind, member) = match finding {
            None => return Self::NONE,
            Some(Finding::SeveralSilent) => return Self(SEVERAL_SILENT << FINDING_SHIFT),
            Some(Finding::Unreachable(member)) => (UNREACHABLE, member),
            Some(Finding::Restarting(member)) => (RESTARTING, member),
            Some(Finding::Silent(member)) => (SILENT, member),
            Some(Finding::Wearing(member)) => (WEARING, member),
        };
        Self(kind << FINDING_SHIFT | short_name(member, document) << NAME_SHIFT)
    }

    pub(super) const fn with_own_faults(mut self, cannot_save: bool, cannot_work: bool) -> Self {
        if cannot_save {
            self.0 |= CANNOT_SAVE;
        }
        if cannot_work {
            self.0 |= CANNOT_WORK;
        }
        self
    }

    pub(super) const fn cannot_save(self) -> bool {
        self.0 & CANNOT_SAVE != 0
    }

    pub(super) const fn cannot_work(self) -> bool {
        self.0 & CANNOT_WORK != 0
    }

    pub(super) fn finding<const P: usize, const V: usize>(self, document: &Document<P, V>) -> Option<Finding> {
        let kind = match self.0 >> FINDING_SHIFT & FINDING_MASK {
            UNREACHABLE => Finding::Unreachable,
            RESTARTING => Finding::Restarting,
            SILENT => Finding::Silent,
            WEARING => Finding::Wearing,
            SEVERAL_SILENT => return Some(Finding::SeveralSilent),
            // Nothing, or a finding of a later release.
            _ => return None,
        };
        let named = document.members().find(|member| short_name(member.id, document) == self.0 >> NAME_SHIFT)?;
        Some(kind(named.id))
    }
}

/// Returns nine bits that stand for an id: its rank among the members, and its lowest bits. Ranks shift while the
/// members change, and the bits of the id then keep a neighbour from being blamed.
fn short_name<const P: usize, const V: usize>(id: NodeId, document: &Document<P, V>) -> u16 {
    let rank = document.members().filter(|member| member.id < id).count() as u16;
    (id.0 & ID_MASK) << RANK_BITS | rank
}
