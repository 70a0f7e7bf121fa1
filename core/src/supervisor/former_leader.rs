//! Lets a former leader reveal a follower that has resumed from a snapshot.
//!
//! Only the node that has led since the snapshot knows that follower's later counters, and followers rarely talk to each
//! other. Without a prompt probe, the follower could start over in the next election, when its vote is needed.
//!
//! So a node that has led, and now follows, probes each other follower every four election timeouts: every 8 s with
//! [`crate::Timing::ETHERNET`]. With more than four peers it waits one timeout for each, so 14 s with seven.

use crate::{Instant, Node, Role};

/// The least time between two probes, as a multiple of the longest election timeout.
const PROBE_INTERVAL_TIMEOUTS: u32 = 4;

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
        let timeouts = PROBE_INTERVAL_TIMEOUTS.max(node.document().others.len() as u32);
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
