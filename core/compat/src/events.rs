//! Events, as the difference between a node and what the program knows of it.
//!
//! [`symphony_raft::Node::poll`] returns its events before any datagram, but a program may ask an endpoint for
//! datagrams first. A queue for these events could overflow, or report a lease that has ended.

use symphony_raft::{Alarm, Event, Instant, Node, NodeId, Term};

/// What the program was told last.
#[derive(Clone, Debug)]
pub(crate) struct Reported<const PEERS_MAX: usize> {
    term: Term,
    leader: Option<NodeId>,
    has_lease: bool,
    /// Room for the alarms that go on: as many as there can be about this node and about each peer.
    alarms: ([Option<Alarm>; 5], [[Option<Alarm>; 4]; PEERS_MAX]),
}

impl<const PEERS_MAX: usize> Reported<PEERS_MAX> {
    pub(crate) const NOTHING: Self =
        Self { term: Term(0), leader: None, has_lease: false, alarms: ([None; 5], [[None; 4]; PEERS_MAX]) };

    /// Returns what the program does not know yet. A loss is reported at once. Good news waits until `is_saved`.
    pub(crate) fn news(&self, node: &Node<PEERS_MAX>, now: Instant, is_saved: bool) -> Option<Event> {
        let known = || self.alarms.0.iter().chain(self.alarms.1.as_flattened());
        if let Some(alarm) = node.alarms().find(|alarm| known().all(|known| *known != Some(*alarm)))
            && known().any(Option::is_none)
        {
            return Some(Event::Alarm(alarm));
        }
        let (term, leader, has_lease) = (node.term(), node.leader(), node.lease(now).is_some());
        if self.has_lease && !has_lease {
            Some(Event::LeaseLost)
        } else if self.leader == Some(node.id()) && leader != self.leader {
            Some(Event::LeaderChanged { term: self.term, leader: None })
        } else if !is_saved {
            None
        } else if self.leader != leader || leader.is_some() && self.term != term {
            Some(Event::LeaderChanged { term, leader })
        } else {
            (has_lease && !self.has_lease).then_some(Event::LeaseAcquired)
        }
    }

    /// Records that the program was told of `event`.
    pub(crate) fn record(&mut self, event: Event) {
        match event {
            Event::LeaderChanged { term, leader } => (self.term, self.leader) = (term, leader),
            Event::LeaseAcquired => self.has_lease = true,
            Event::LeaseLost => self.has_lease = false,
            Event::Alarm(alarm) => {
                if let Some(place) = self.places().find(|place| place.is_none()) {
                    *place = Some(alarm);
                }
            }
            _ => {}
        }
    }

    /// Forgets the alarms that have ended, so that they are reported again if they come back.
    pub(crate) fn forget_ended_alarms(&mut self, node: &Node<PEERS_MAX>) {
        for place in self.places() {
            place.take_if(|known| node.alarms().all(|alarm| alarm != *known));
        }
    }

    fn places(&mut self) -> impl Iterator<Item = &mut Option<Alarm>> {
        self.alarms.0.iter_mut().chain(self.alarms.1.as_flattened_mut())
    }
}
