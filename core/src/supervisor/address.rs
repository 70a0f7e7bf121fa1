//! Notices a member whose address has changed.
//!
//! Another source address proves nothing by itself: address translation causes that too. So the member must also fail
//! to answer this leader, or there must be no leader.
//!
//! With [`crate::Timing::ETHERNET`]:
//!
//! 1. A peer that sends from another address than the configured one becomes the *suspect*. There is one at a time.
//! 2. It is cleared if it sends from the right address, has answered this leader within 2 s, or is silent for 40 s. A
//!    follower that has a leader suspects nobody.
//! 3. The alarm is raised when its datagrams from elsewhere span 8 s.
//!
//! For example, node 2 gets a new address, and sends from there at 0, 1, 3 and 9 s. The leader's datagrams still go to
//! the old address, so node 2 answers none. The alarm is raised at 9 s.

use super::silence::SILENCE_TIMEOUTS;
use crate::{Duration, Instant, Node, NodeId};

/// The election timeouts for which a peer must keep sending from elsewhere. One that has just started answers sooner.
const CONFIRMATION_TIMEOUTS: u32 = 4;

#[derive(Debug)]
pub(super) struct Addresses {
    /// This node is not at its configured address.
    pub(super) has_moved: bool,
    /// The longest election timeout.
    timeout: Duration,
    suspect: Option<Suspect>,
}

/// A peer that sends from elsewhere.
#[derive(Clone, Copy, Debug)]
struct Suspect {
    id: NodeId,
    first_heard: Instant,
    last_heard: Instant,
}

impl Addresses {
    pub(super) const fn new(timeout: Duration) -> Self {
        Self { has_moved: false, timeout, suspect: None }
    }

    pub(super) fn heard(&mut self, now: Instant, id: NodeId, is_elsewhere: bool) {
        let suspect = self.suspect.unwrap_or(Suspect { id, first_heard: now, last_heard: now });
        if suspect.id == id {
            self.suspect = is_elsewhere.then_some(Suspect { last_heard: now, ..suspect });
        }
    }

    /// Forgets a suspect that answers or has fallen silent, and returns a member whose address has changed.
    pub(super) fn update<const P: usize, const V: usize>(&mut self, node: &Node<P, V>, now: Instant) -> Option<NodeId> {
        self.suspect = self.suspect.filter(|suspect| {
            now - suspect.last_heard < self.timeout * SILENCE_TIMEOUTS && self.seems_unreachable(node, now, suspect.id)
        });
        if self.has_moved {
            return Some(node.id());
        }

        let suspect = self.suspect?;
        (suspect.last_heard - suspect.first_heard >= self.timeout * CONFIRMATION_TIMEOUTS).then_some(suspect.id)
    }

    fn seems_unreachable<const P: usize, const V: usize>(&self, node: &Node<P, V>, now: Instant, id: NodeId) -> bool {
        let Some(peer) = node.peers(now).find(|peer| peer.id == id) else { return false };
        peer.answered_ago.map_or(node.leader().is_none(), |ago| ago > self.timeout)
    }
}
