//! Keeps a promise across a restart that has shortened the election timeout.
//!
//! With each reply to a heartbeat, a follower *promises* not to vote for one minimum election timeout. The leader's
//! lease rests on such promises. A restart erases them from memory, so a node refuses votes for one minimum timeout
//! after its start: the *restart wait*.
//!
//! That wait is too short if the timeout was longer before the restart. For example, a node promises 10 s, and restarts
//! with a timeout of 1 s. It must still refuse votes for 10 s. So the persistent state has the length of the longest
//! promise that may still count: the *earlier promise*. Until it has ended, the node starts no election. It votes only
//! in a hand-over, for which the leader has given up its lease.
//!
//! | the state | length of the earlier promise | can it end sooner? |
//! |---|---|---|
//! | has the length: it is *known* | that length, which also covers a lease that this node had itself | no |
//! | is from release 0.2 or earlier: it is *unknown* | [`crate::PROMISE_ASSUMED`] | yes, once no voter can have a lease |

use super::{Election, Peer, Sender};
use crate::{promise::Promise, time::Duration, types::MemberKind};

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns whether the earlier promise is longer than the restart wait, and still binds this node.
    pub(super) fn keeps_earlier_promise(&self) -> bool {
        let promise = self.state().promise;
        // The subtraction stops at zero.
        let beyond_restart_wait = promise.length() - self.settings.timing.election_timeout_min;
        if beyond_restart_wait == Duration::ZERO || self.now >= self.restart_wait_until + beyond_restart_wait {
            return false;
        }

        // A promise of unknown length binds only while another voter may have a lease from before the restart. A voter
        // whose election timer has ended has no lease. So a cluster that restarts as a whole does not wait.
        let may_have_lease = |peer: &Peer| peer.member.kind == MemberKind::Voter && !peer.has_timed_out;
        promise.is_known() || self.peers.iter().any(may_have_lease)
    }

    /// Handles an election timeout while the earlier promise forbids a campaign.
    pub(super) fn skip_campaign(&mut self) {
        // The peers may be bound by promises of unknown length too, and wait to hear that this node has timed out. The
        // announcement of the document's version tells them: see `note_timeout`. A node with a known promise stays
        // silent, because its program may still work under a lease from before the restart.
        if !self.state().promise.is_known() {
            // `announce_version` counts each announcement as a round without a quorum, and a high count lengthens the
            // rounds. These announcements must not slow down the campaign that follows the promise.
            self.rounds.without_quorum = 0;
            self.announce_version();
        }
        // This replaces the timer of `announce_version`: the peers wait, so the announcement has no backoff.
        self.restart_election_timer();
    }

    /// Records that the election timer of a peer has ended. The peer shows that by a request for pre-votes, or by an
    /// announcement of its document's version.
    pub(super) fn note_timeout(&mut self, from: &Sender) {
        // A peer with an older document also announces its version to get this node's document, without any timeout.
        let is_own_initiative = from.document >= self.document().version;
        if let Some(peer) = self.peers.get_mut(from.index) {
            peer.has_timed_out |= is_own_initiative;
        }
    }

    /// Replaces an earlier promise that has ended by the present timeout, so that the next start waits only for that.
    pub(super) fn forget_earlier_promise(&mut self) {
        let present = Promise::new(self.settings.timing.election_timeout_min);
        // An unknown length counts as longer than any other.
        let is_longer = self.state().promise.0 > present.0;
        if is_longer && !self.has_just_started() && !self.keeps_earlier_promise() {
            self.persistence.shorten_promise(present);
        }
    }
}
