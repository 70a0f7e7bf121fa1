//! Promises of earlier runs that outlast the restart wait.
//!
//! The restart wait lasts for the present shortest election timeout. An earlier run may have had a longer one, and a
//! lease may still rest on its promise. So the persistent state records the longest promise that may still count. Until
//! that time has passed too, the node starts no election, and votes only in one that its leader has released.
//!
//! The record also covers a lease of the node itself, under which its program may still work.
//!
//! A state may lack the record. The node then assumes [`crate::PROMISE_ASSUMED`].

use super::{Election, Peer, Sender};
use crate::{promise::Promise, time::Duration, types::MemberKind};

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns whether a promise of an earlier run still binds this node, and is longer than the restart wait.
    pub(super) fn keeps_earlier_promise(&self) -> bool {
        let promise = self.state().promise;
        let excess = promise.length() - self.settings.timing.election_timeout_min;
        if excess == Duration::ZERO || self.now >= self.restart_wait_until + excess {
            return false;
        }

        // An assumed promise binds only while a voter may have a lease from before the restart. A voter whose election
        // timer has ended has none. So a cluster that restarts as a whole does not wait.
        let may_have_lease = |peer: &Peer| peer.member.kind == MemberKind::Voter && !peer.has_timed_out;
        promise.is_known() || self.peers.iter().any(may_have_lease)
    }

    /// Lets an election timeout pass without a campaign.
    pub(super) fn skip_campaign(&mut self) {
        // An announcement tells the peers that this node has no lease, and may end their assumed promises. A node with
        // a recorded promise must not say that, because its program may still work under a lease of the earlier run.
        if !self.state().promise.is_known() {
            // The peers wait for the announcement, so it is repeated without a backoff.
            self.rounds.without_quorum = 0;
            self.announce_version();
        }
        self.restart_election_timer();
    }

    /// Records that the election timer of a peer has ended, because it asks for pre-votes or announces its document.
    pub(super) fn note_timeout(&mut self, from: &Sender) {
        // A peer with an older document may only be answering an announcement of this node.
        let is_own_initiative = from.document >= self.document().version;
        if let Some(peer) = self.peers.get_mut(from.index) {
            peer.has_timed_out |= is_own_initiative;
        }
    }

    /// Records the present timeout once a longer promise has ended, so that the next start does not wait for it again.
    pub(super) fn forget_earlier_promise(&mut self) {
        let present = Promise::new(self.settings.timing.election_timeout_min);
        if self.state().promise.0 > present.0 && !self.has_just_started() && !self.keeps_earlier_promise() {
            self.persistence.shorten_promise(present);
        }
    }
}
