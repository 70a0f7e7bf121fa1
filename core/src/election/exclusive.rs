//! Exclusive leases: see [`crate::Config::with_exclusive_leases`].
//!
//! The program *holds* a lease from [`crate::Event::LeaseAcquired`] until the lease ends or is released. A plain lease
//! rests on the promises of a quorum, and its leader can end it early in three ways. While a lease is held, each is
//! barred:
//!
//! | way | rule | function |
//! |---|---|---|
//! | It releases the voters from their promises | A transfer waits, and heartbeats go on | `begin_transfer` |
//! | It votes for another node | It refuses all votes, in every role and term | `protects_leader` |
//! | It changes the voters twice | A change waits until the present voters back the whole lease | `may_change_votes` |
//!
//! A peer without exclusive leases obeys none of these rules, so its program may still use a lease when this node is
//! elected. This node then *inherits* that lease: it obeys the rules on the peer's behalf, and reports no lease of its
//! own, until the peer's has certainly ended.

use super::{Election, Peer, RoleState};
use crate::{
    stats::Reason,
    time::{Duration, Instant},
    types::{MemberKind, NodeId, Term},
};

/// The state of a node's exclusive leases.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Exclusive {
    pub(super) is_enabled: bool,
    /// When the held lease ends. It moves back only when the program releases the lease.
    pub(super) until: Instant,
    /// This node still has the leadership in which that lease began.
    pub(super) is_of_this_leadership: bool,
    /// When the inherited lease ends.
    pub(super) inherited_until: Instant,
    /// The latest leader that this node has followed had plain leases.
    pub(super) followed_plain: bool,
    /// The program has been asked to release the held lease.
    pub(super) has_asked: bool,
}

/// A transfer that waits for the end of a lease.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct WaitingTransfer {
    /// The successor; none for the best peer at that time.
    pub(super) to: Option<NodeId>,
}

/// The kind of lease that a peer's present incarnation has, as its handshakes say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum LeaseKind {
    /// The peer was not met in this incarnation.
    Unknown,
    Plain,
    Exclusive,
}

/// The held lease.
impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns how much longer the held lease is exclusive: see [`crate::Node::held_lease`].
    pub fn held_lease(&self, now: Instant) -> Option<Duration> {
        Some(self.exclusive.until - self.now.max(now)).filter(|left| *left > Duration::ZERO)
    }

    pub(crate) const fn has_exclusive_leases(&self) -> bool {
        self.exclusive.is_enabled
    }

    pub(super) fn holds_lease(&self) -> bool {
        self.exclusive.until > self.now
    }

    /// Returns whether a held or an inherited lease forbids the election of another node.
    pub(super) fn bars_successor(&self) -> bool {
        self.exclusive.until.max(self.exclusive.inherited_until) > self.now
    }

    /// Returns whether the program must be asked now to release the lease.
    pub(super) fn must_ask_for_release(&self) -> bool {
        let Exclusive { has_asked, is_of_this_leadership, .. } = self.exclusive;
        self.holds_lease() && !has_asked && (self.wants_to_hand_over() || !is_of_this_leadership)
    }

    /// Returns whether a lease that a quorum backs may be reported.
    pub(super) fn may_report_lease(&self) -> bool {
        !self.exclusive.is_enabled || !self.wants_to_hand_over() && self.now >= self.exclusive.inherited_until
    }

    /// Begins to hold the lease that is being reported.
    pub(super) fn begin_hold(&mut self) {
        if self.exclusive.is_enabled {
            let until = self.backed_until();
            self.exclusive = Exclusive { until, is_of_this_leadership: true, has_asked: false, ..self.exclusive };
        }
    }

    /// Extends the held lease, even in a later term: the program may need longer than one lease to stop.
    pub(super) fn renew_hold(&mut self) {
        // A lease that has ended stays ended, because the program has been told to stop by then.
        if self.holds_lease() {
            self.exclusive.until = self.exclusive.until.max(self.backed_until());
        }
    }

    pub(super) fn release_hold(&mut self) {
        self.exclusive.until = Instant::MIN;
        self.continue_handover();
    }

    /// Carries out the transfer or the pause that has waited for the end of a lease.
    pub(super) fn continue_handover(&mut self) {
        if self.bars_successor() {
            return;
        }

        let waiting = self.leadership_mut().and_then(|leadership| leadership.waiting_transfer.take());
        if let Some(WaitingTransfer { to }) = waiting
            && self.transfer(to).is_err()
        {
            // The successor has fallen silent while the program stopped.
            self.record(Reason::HandoverFailed);
        }
        if self.paused {
            self.pause();
        }
    }

    /// Returns whether the voters may change. A quorum of one list shares a voter with every quorum of the next list,
    /// but not of the one after. So a lease that only the previous voters back must not meet a further change.
    pub(super) fn may_change_votes(&self) -> bool {
        !self.bars_successor() || self.lease_end() >= self.exclusive.until.max(self.exclusive.inherited_until)
    }

    fn wants_to_hand_over(&self) -> bool {
        self.paused || self.leadership().is_some_and(|leadership| leadership.waiting_transfer.is_some())
    }

    /// Returns the latest end that a held lease may get now. A restart forgets the lease, so it must not outlast the
    /// restart wait.
    fn backed_until(&self) -> Instant {
        self.lease_end().min(self.now + self.settings.timing.discount_drift(self.settings.timing.election_timeout_min))
    }
}

/// The inherited lease.
impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns how much longer this leader waits for the end of an earlier lease: see [`crate::Node::lease_delay`].
    pub fn lease_delay(&self, now: Instant) -> Option<Duration> {
        let left = self.exclusive.inherited_until - self.now.max(now);
        (matches!(self.role, RoleState::Leader(_)) && left > Duration::ZERO).then_some(left)
    }

    /// Records whether the present incarnation of a peer has exclusive leases.
    pub fn set_lease_kind(&mut self, peer: NodeId, is_exclusive: bool) {
        if let Some(peer) = self.peers.iter_mut().find(|other| other.member.id == peer) {
            peer.lease_kind = if is_exclusive { LeaseKind::Exclusive } else { LeaseKind::Plain };
        }
    }

    /// Records the kind of lease of the leader that was just heard. Its program may still work when it has been
    /// removed, or has restarted with exclusive leases.
    pub(super) fn note_leader(&mut self, index: usize) {
        self.exclusive.followed_plain =
            self.peers.get(index).is_some_and(|peer| peer.lease_kind != LeaseKind::Exclusive);
    }

    /// Inherits a lease at the election, if the previous leader or any voter has plain ones.
    pub(super) fn inherit_from_voters(&mut self) {
        let is_plain = |peer: &Peer| peer.member.kind == MemberKind::Voter && peer.lease_kind == LeaseKind::Plain;
        if core::mem::take(&mut self.exclusive.followed_plain) || self.peers.iter().any(is_plain) {
            self.inherit(self.now, self.settings.timing.election_timeout_min);
        }
    }

    /// Inherits a lease from a peer that votes for this node, and so may have ended a lease early.
    pub(super) fn inherit_from_supporter(&mut self, index: usize) {
        let Some(peer) = self.peers.get(index) else { return };
        let heard_term = self.last_heartbeat.map_or(Term(0), |heartbeat| heartbeat.term);
        // A peer that is no voter can have led only if it has changed its own kind. Then `note_leader` has recorded it,
        // unless this node has missed the term of that change.
        let may_have_led = peer.member.kind == MemberKind::Voter || heard_term < self.document().version.term;
        if may_have_led && peer.lease_kind != LeaseKind::Exclusive {
            self.inherit(self.now, self.settings.timing.election_timeout_min);
        }
    }

    /// Extends an inherited lease if a voter promises more than this node does. No lease is longer than the longest
    /// promise of any quorum.
    pub(super) fn inherit_promise(&mut self, elected_at: Instant, promise: Duration) {
        if self.exclusive.inherited_until > elected_at {
            self.inherit(elected_at, promise);
        }
    }

    fn inherit(&mut self, from: Instant, lease: Duration) {
        if self.exclusive.is_enabled {
            // The peer's clock may be as slow, and this one as fast, as the configuration allows.
            let drift = u64::from(self.settings.timing.clock_drift_max_percent);
            let micros = lease.as_micros().saturating_mul(100 + drift).checked_div(100 - drift).unwrap_or(u64::MAX);
            let longest = Duration::from_micros(micros.saturating_add(1));
            self.exclusive.inherited_until = self.exclusive.inherited_until.max(from + longest);
        }
    }
}
