//! Members with different room for a document.
//!
//! Voters refuse a candidate with an older document. So if no voter has room for the newest one, nobody can be elected.
//! That cannot happen while the author of each document is one of its voters. A *leaving* leader, which is no voter in
//! the document that it writes, must know that its successors have room.
//!
//! No message tells how much room a node has. But a peer that has saved a document has room for any that is no larger.
//! That holds for the nodes of every release.

use super::Election;
use crate::{document::Document, error::ChangeError, quorum::majority, types::MemberKind};

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Refuses the document of a leaving leader, unless a majority has room for it. Every majority includes a voter,
    /// because witnesses never outnumber voters.
    pub(super) fn check_room(&self, next: &Document<PEERS_MAX, VALUE_MAX>) -> Result<(), ChangeError> {
        if next.own.kind == MemberKind::Voter || self.replays_format_up_to(3) {
            return Ok(());
        }
        if next.outgrows(self.document()) {
            return Err(ChangeError::GrowsWhileLeaving);
        }

        let mut with_room = u32::from(next.own.kind.has_vote());
        let mut doubtful = None;
        for peer in self.peers.iter().filter(|peer| next.member(peer.member.id).kind.has_vote()) {
            if peer.has_room {
                with_room += 1;
            } else if self.answers(peer) {
                doubtful = Some(peer.member.id);
            }
        }
        if with_room >= majority(next.votes()) {
            return Ok(());
        }

        Err(match doubtful {
            Some(id) if self.is_confirmation_overdue() => ChangeError::MayLackRoom(id),
            Some(id) => ChangeError::InProgress { waiting_for: Some(id) },
            None => ChangeError::NoQuorum,
        })
    }
}
