//! Makes a leader that cannot reach the database hand over to a node that can.
//!
//! Such a node is *reluctant*: the election prefers the others, and keeps it as leader only if all are reluctant. Nodes
//! notice the start and the end of an outage some seconds apart. That must move no leadership, so the leader is the last
//! to become reluctant and the first to stop.
//!
//! For example, all nodes lose the database at about 0 s. The followers are reluctant at once, and the leader from 10 s on.
//! When the database is back at 60 s, the leader stops being reluctant at once, and the followers at about 70 s.

use std::time::Duration;

use symphony_cluster::operate::Cluster;
use tokio::time::Instant;

use crate::WebState;

/// Time by which the leader becomes reluctant later than its followers, and stops earlier. It is longer than two checks with
/// their timeouts.
const MARGIN: Duration = Duration::from_secs(10);

/// Tells the election whether this node is reluctant, until dropped.
pub(crate) async fn run(web: WebState, cluster: Cluster) {
    let mut checks = web.reaches_database.subscribe();
    let mut contact = Contact::default();
    while checks.changed().await.is_ok() {
        let now = Instant::now();
        contact.note(*checks.borrow_and_update(), now);

        let leadership = web.leadership.current();
        let is_leader = leadership.leader == Some(leadership.me);
        cluster.set_lacks_database(contact.is_reluctant(is_leader, now));
    }
}

/// The results of the latest checks of the database.
#[derive(Default)]
struct Contact {
    /// The first of the failures since the last success.
    lost_at: Option<Instant>,
    last_failure_at: Option<Instant>,
}

impl Contact {
    fn note(&mut self, is_reached: bool, now: Instant) {
        if is_reached {
            self.lost_at = None;
        } else {
            self.lost_at.get_or_insert(now);
            self.last_failure_at = Some(now);
        }
    }

    fn is_reluctant(&self, is_leader: bool, now: Instant) -> bool {
        if is_leader {
            self.lost_at.is_some_and(|at| now - at >= MARGIN)
        } else {
            self.last_failure_at.is_some_and(|at| now - at < MARGIN)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    /// Returns the first second at which the leader is reluctant and the follower is not, if they see these outages.
    fn handover(at_leader: &Range<u64>, at_follower: &Range<u64>) -> Option<u64> {
        let start = Instant::now();
        let mut leader = Contact::default();
        let mut follower = Contact::default();
        (0..200).find(|second| {
            let now = start + Duration::from_secs(*second);
            leader.note(!at_leader.contains(second), now);
            follower.note(!at_follower.contains(second), now);
            leader.is_reluctant(true, now) && !follower.is_reluctant(false, now)
        })
    }

    #[test]
    fn a_leader_that_alone_lacks_the_database_hands_over() {
        assert_eq!(handover(&(20..200), &(0..0)), Some(30));
        assert_eq!(handover(&(20..25), &(0..0)), None, "a short loss");
    }

    #[test]
    fn an_outage_for_all_moves_no_leadership_in_any_order_of_noticing() {
        for at_follower in [15..95, 25..105, 25..95, 15..105] {
            assert_eq!(handover(&(20..100), &at_follower), None, "{at_follower:?}");
        }
    }

    #[test]
    fn a_leader_hands_over_if_the_database_returns_only_for_others() {
        assert_eq!(handover(&(20..200), &(20..100)), Some(109));
    }
}
