//! Events, and the lease as the program sees it.

use super::{Election, RoleState};
use crate::{
    document::DocumentVersion,
    event::Event,
    time::{Duration, Instant},
    types::{MemberKind, NodeId, Term},
};

/// What the program was told last. An event is the difference to the present state, so a program that polls late gets
/// the latest news once, not a queue of old ones.
#[derive(Clone, Copy, Debug, Default)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Reported {
    term: Term,
    leader: Option<NodeId>,
    has_lease: bool,
    document: DocumentVersion,
    committed: DocumentVersion,
}

impl Reported {
    /// The program knows the document that the node starts with.
    pub(super) fn new(document: DocumentVersion) -> Self {
        Self { document, ..Self::default() }
    }
}

/// One peer, as this node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct PeerView {
    /// The peer.
    pub id: NodeId,
    /// What it does in elections.
    pub kind: MemberKind,
    /// Time since the latest heartbeat was sent that the peer has answered. Only a leader knows.
    pub answered_ago: Option<Duration>,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    #[inline] // See the measurement at `poll_message`.
    pub(crate) fn poll_event(&mut self) -> Option<Event> {
        let event = self.news()?;
        match event {
            Event::LeaderChanged { term, leader } => (self.reported.term, self.reported.leader) = (term, leader),
            Event::LeaseAcquired => {
                self.reported.has_lease = true;
                self.begin_hold();
            }
            Event::ReleaseRequested => self.exclusive.has_asked = true,
            Event::LeaseLost => self.reported.has_lease = false,
            Event::DocumentChanged { version } => self.reported.document = version,
            Event::Committed { version } => self.reported.committed = version,
            Event::Alarm(_) => {}
        }
        Some(event)
    }

    /// Returns what the program does not know yet.
    #[inline] // With this and a cold `expire_timers`, an election among five takes 3,000 instructions less of 22,000.
    fn news(&self) -> Option<Event> {
        let reported = &self.reported;
        // Losses come first, and wait for no save: the program must stop.
        if reported.has_lease && self.reported_lease_end() <= self.now {
            return Some(Event::LeaseLost);
        }
        if self.must_ask_for_release() {
            return Some(Event::ReleaseRequested);
        }
        let own = Some(self.settings.id);
        if reported.leader == own && self.leader != own {
            return Some(Event::LeaderChanged { term: reported.term, leader: None });
        }
        let version = self.document().version;
        if reported.document != version {
            return Some(Event::DocumentChanged { version });
        }

        // Good news waits until the term and the vote that it rests on are saved.
        let term = self.persistence.saved()?.term();
        if reported.leader != self.leader || self.leader.is_some() && reported.term != term {
            return Some(Event::LeaderChanged { term, leader: self.leader });
        }
        if !reported.has_lease && self.has_lease() && self.may_report_lease() {
            return Some(Event::LeaseAcquired);
        }
        (reported.committed != self.committed).then_some(Event::Committed { version: self.committed })
    }

    /// Returns when the next event is due without a message: the end of a lease that the program knows of, or of an
    /// inherited one.
    pub(super) fn next_event(&self) -> Instant {
        if self.reported.has_lease {
            self.reported_lease_end()
        } else {
            self.lease_delay(self.now).map_or(Instant::MAX, |delay| self.now + delay)
        }
    }

    fn reported_lease_end(&self) -> Instant {
        if self.exclusive.is_enabled { self.exclusive.until } else { self.lease_end() }
    }

    /// Returns how much longer this node is certain to be the only leader: see [`crate::Node::lease`].
    pub fn lease(&self, now: Instant) -> Option<Duration> {
        if self.exclusive.is_enabled {
            return self.held_lease(now).filter(|_| self.exclusive.is_of_this_leadership);
        }
        let left = self.lease_end() - self.now.max(now);
        (left > Duration::ZERO).then_some(left.min(self.settings.timing.election_timeout_min))
    }

    /// Returns the other members, as this node sees them.
    pub fn peers(&self, now: Instant) -> impl Iterator<Item = PeerView> + '_ {
        let is_leader = matches!(self.role, RoleState::Leader(_));
        let now = self.now.max(now);
        let members = self.peers.iter().filter(|peer| peer.member.kind != MemberKind::NonMember);
        members.map(move |peer| PeerView {
            id: peer.member.id,
            kind: peer.member.kind,
            answered_ago: is_leader.then_some(now - peer.answered_heartbeat_at),
        })
    }
}
