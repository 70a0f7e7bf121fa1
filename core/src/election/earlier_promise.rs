//! Promises of earlier runs that outlast the restart wait.
//!
//! The restart wait lasts for the present shortest election timeout. An earlier run may have had a longer one, so the
//! persistent state records the longest that may still count. Until that time has passed too, the node starts no
//! election, and votes only in one that its leader has released. The record also covers a lease of the node itself,
//! under which its program may still work.
//!
//! A state of an earlier release has no record. Then the node assumes [`crate::PROMISE_ASSUMED`], but only while some
//! voter could rely on it. A voter whose election timer has ended neither leads nor holds a lease, and a later
//! leadership rests on new promises. So a cluster that restarts as a whole does not wait.

use super::{Election, Sender};
use crate::{promise::Promise, time::Duration, types::MemberKind};

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns whether a promise of an earlier run still binds this node, and is longer than the restart wait.
    pub(super) fn keeps_earlier_promise(&self) -> bool {
        let promise = self.state().promise;
        let excess = promise.length() - self.settings.timing.election_timeout_min;
        let may_be_relied_on = || {
            promise.is_known()
                || self.peers.iter().any(|peer| peer.member.kind == MemberKind::Voter && !peer.has_timed_out)
        };
        excess > Duration::ZERO && self.now < self.restart_wait_until + excess && may_be_relied_on()
    }

    /// Lets an election timeout pass without a campaign. A node that only assumes its promise announces that, without
    /// a backoff. One that knows it stays silent, because peers would conclude that its own lease has ended.
    pub(super) fn sit_out_timeout(&mut self) {
        if !self.state().promise.is_known() {
            self.rounds_without_quorum = 0;
            self.announce_version();
        }
        self.restart_election_timer();
    }

    /// Records that the election timer of a peer has ended. A peer with an older document may only be answering.
    pub(super) fn note_timeout(&mut self, from: &Sender) {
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
