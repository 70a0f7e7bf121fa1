//! New incarnations of this node and of its peers: see [`crate::secure`].

use super::{Election, Exclusive, Peer, Pending};
use crate::{
    stats::Reason,
    time::Instant,
    types::{Incarnation, Term},
};

/// How many boots the only voter skips before it shares the vote. A copy of its earlier state is known as old unless it
/// starts more often than this before it hears a peer.
const BOOTS_SKIPPED: u32 = 1000;

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Records a later incarnation of a peer. Its clock may have started again from zero, and it may have missed a
    /// document.
    pub(crate) fn set_incarnation(&mut self, peer: usize, incarnation: Incarnation) {
        self.persistence.set_incarnation(peer, incarnation);
        let has_changed = self.document().version.term > Term(0);
        if let Some(peer) = self.peers.get_mut(peer) {
            peer.forget_timestamps();
            if self.preference.peer == Some(peer.member.id) {
                self.preference.resets.note_restart();
            }
            if has_changed {
                peer.send(Pending::Document);
            }
        }
    }

    /// Counts a start although the node was not restarted, because it needs new nonces or its clock went back. Retires
    /// if it cannot count further.
    pub(crate) fn count_boot(&mut self) {
        self.count_boots(1);
    }

    /// Counts so many starts that copies of the state do not catch up: see `Node::must_skip_boots_for`.
    pub(crate) fn skip_boots(&mut self) {
        self.count_boots(BOOTS_SKIPPED);
        // Forget the promises, so that the joiner gets its vote only after it has given a new one. No promise is
        // renewed during the handshakes that follow. Suppose that joiner 2 has promised until 1,000 ms, and the
        // handshakes end at 900 ms. If it got its vote then, the lease would rest on that promise, and end 100 ms
        // later.
        for peer in &mut self.peers {
            peer.promised_until = Instant::MIN;
        }
    }

    fn count_boots(&mut self, boots: u32) {
        self.persistence.count_boots(boots);
        if self.persistence.state().retired {
            self.become_follower(Reason::Retired);
        }
    }

    pub(crate) fn retire(&mut self) {
        self.persistence.retire();
        self.become_follower(Reason::Retired);
    }

    /// Returns whether the clock went back by more than a heartbeat interval. A smaller step only means that the
    /// program has read the clock twice, and passed the later time first. Then time stands still until the clock has
    /// caught up.
    pub(crate) fn clock_went_back(&self, now: Instant) -> bool {
        self.now - now > self.settings.timing.heartbeat_interval
    }

    /// Starts over on a clock that went back.
    pub(crate) fn restart(&mut self, now: Instant) {
        self.start_over(now, Reason::ClockWentBack);
    }

    /// Starts over on a machine that has resumed from a snapshot.
    pub(crate) fn restart_after_snapshot(&mut self) {
        self.start_over(self.now, Reason::Started);
    }

    /// Starts over as after a restart. Nobody knows how much time has really passed, so the lease ends, and this node
    /// waits before it votes, because it may have promised not to.
    fn start_over(&mut self, now: Instant, reason: Reason) {
        self.now = now;
        self.restart_wait_until = Instant::MAX;
        self.last_heartbeat = None;
        self.unsaved_vote_since = None;
        self.exclusive = Exclusive { is_enabled: self.exclusive.is_enabled, ..Exclusive::default() };
        for peer in &mut self.peers {
            *peer = Peer::new(peer.member, now);
        }
        self.become_follower(reason);
        self.election_timer.stop();
        self.count_boot();
    }
}
