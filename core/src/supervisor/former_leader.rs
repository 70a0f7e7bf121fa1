//! Lets a former leader reveal a follower that has resumed from a snapshot.
//!
//! Only the node that has led since the snapshot knows that follower's later counters, and followers rarely talk to each
//! other. Without a prompt probe, the follower could start over in the next election, when its vote is needed.

use crate::{Instant, Node, Role};

/// The longest election timeouts between two probes. A large cluster gets one timeout for each peer.
const PROBE_TIMEOUTS: u32 = 4;

#[derive(Debug)]
pub(super) struct FormerLeader {
    /// [`Instant::MAX`] until this node has led.
    next_probe_at: Instant,
}

impl FormerLeader {
    pub(super) const fn new() -> Self {
        Self { next_probe_at: Instant::MAX }
    }

    /// Sends the other followers a handshake request, if that is due.
    pub(super) fn probe<const P: usize, const V: usize>(&mut self, node: &mut Node<P, V>, now: Instant) {
        let timeouts = PROBE_TIMEOUTS.max(node.document().others.len() as u32);
        let interval = node.election.settings().timing.election_timeout_max * timeouts;
        let Some(leader) = node.leader() else { return };
        if node.role() == Role::Leader {
            self.next_probe_at = now + interval;
        } else if now >= self.next_probe_at {
            self.next_probe_at = now + interval;
            for follower in node.election.peers(now).filter(|peer| peer.id != leader) {
                node.connections.probe(follower.id);
            }
        }
    }
}
