//! Members with different room for a document.
//!
//! Voters refuse a candidate with an older document. So if no voter has room for the newest one, nobody can be elected.
//! That cannot happen while the author of each document is one of its voters. A *leaving* leader, which is no voter in
//! the document that it writes, must know that its successors have room.
//!
//! A peer that has saved a document has room for any that is no larger. For a larger document, the peer must have
//! declared its capacity: see `docs/protocol.md`.

use super::Election;
use crate::{
    document::Document,
    error::ChangeError,
    quorum::{VoterSet, majority},
    types::MemberKind,
};

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Refuses the document of a leaving leader, unless a majority has room for it. Every majority includes a voter,
    /// because witnesses never outnumber voters. The peers in `declared` have said that they can hold `next`.
    pub(super) fn check_room(
        &self,
        next: &Document<PEERS_MAX, VALUE_MAX>,
        declared: VoterSet,
    ) -> Result<(), ChangeError> {
        if next.own.kind == MemberKind::Voter {
            // This leader has room for the document, and can be elected with it.
            return Ok(());
        }

        let grows = next.outgrows(self.document());
        let mut with_room = u32::from(next.own.kind.has_vote());
        let mut doubtful = None;
        for (index, peer) in self.peers.iter().enumerate() {
            if !next.member(peer.member.id).kind.has_vote() {
                continue;
            }
            let has_room = if grows { declared.contains(index) } else { peer.has_room };
            // A peer declares its capacity when it confirms the leader's first document.
            let may_show_room = !grows || !peer.has_document;
            if has_room {
                with_room += 1;
            } else if may_show_room && self.answers(peer) {
                doubtful = Some(peer.member.id);
            }
        }
        if with_room >= majority(next.votes()) {
            return Ok(());
        }

        Err(match doubtful {
            // The peer may still show its room.
            Some(id) if !self.is_confirmation_overdue() => ChangeError::InProgress { waiting_for: Some(id) },
            _ if grows => ChangeError::GrowsWhileLeaving,
            Some(id) => ChangeError::MayLackRoom(id),
            None => ChangeError::NoQuorum,
        })
    }
}
