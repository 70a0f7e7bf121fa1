//! Judges whether a leader has earned its lease, and whether an exclusive lease stays exclusive.

use std::collections::BTreeMap;

use symphony_raft::{Body, Command, Duration, Event, Instant, Member, MemberKind, Message, NodeId, Role, Term};

use super::Cause;
use crate::common::{
    TICK,
    fuzz::{Subject, datagram::PlainDocument},
};

/// The leases of this run.
#[derive(Clone, Default)]
pub struct Leases {
    leadership: Option<Leadership>,
    /// The term of the lease that the program has been told to have.
    acquired_in: Option<Term>,
    /// The program has been asked to release that lease.
    is_release_requested: bool,
    /// When the lease ends that the node shows.
    shown_until: Instant,
    /// When the exclusive lease ends. Only the program can release it.
    held_until: Instant,
    /// Until then the program of a peer without exclusive leases may still work.
    inherited_until: Instant,
    /// The latest leader that the node has followed has not declared exclusive leases.
    is_predecessor_plain: bool,
    /// The term of that leader.
    followed_term: Term,
}

#[derive(Clone, Default)]
struct Leadership {
    elected_at: Instant,
    /// Until when each peer's delivered promises hold on the node's clock, in the worst case.
    promised_until: BTreeMap<NodeId, Instant>,
    /// When the latest heartbeat was sent that each peer has answered. A reply that is held back proves nothing later.
    answered_at: BTreeMap<NodeId, Instant>,
    /// The peer that has been sent a `TimeoutNow`.
    successor: Option<NodeId>,
}

impl Leases {
    /// Returns until when the program may work.
    pub(super) fn end(&self) -> Instant {
        self.shown_until.max(self.held_until)
    }

    pub(super) fn successor(&self) -> Option<NodeId> {
        self.leadership.as_ref()?.successor
    }

    pub(super) fn promised_until(&self, peer: NodeId) -> Option<Instant> {
        self.leadership.as_ref()?.promised_until.get(&peer).copied()
    }

    pub(super) fn forget_promises(&mut self) {
        if let Some(leadership) = &mut self.leadership {
            leadership.promised_until.clear();
        }
    }

    fn exclusive_until(&self) -> Instant {
        self.held_until.max(self.inherited_until)
    }
}

/// The node's own lease.
impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    pub(super) fn begin_leadership(&mut self) {
        self.record.leases.leadership = Some(Leadership { elected_at: self.now, ..Leadership::default() });
        self.inherit_at_election();
    }

    pub(super) fn record_backing(&mut self, cause: Cause<'_>) {
        match cause {
            Cause::Command(Command::ReleaseLease) => self.record.leases.held_until = Instant::MIN,
            Cause::Message(from, Message { term, body, .. }) if term == self.approved.term() => match body {
                Body::HeartbeatReply { echo: Some(echo), promise, .. } => {
                    self.record_heartbeat_reply(from, echo, promise);
                }
                // The leader's declaration may arrive after its first heartbeat.
                Body::Heartbeat { .. } if self.may_be_exclusive(from) => {
                    self.record.leases.is_predecessor_plain = false;
                }
                _ => {}
            },
            _ => {}
        }
    }

    pub(super) fn record_lease_event(&mut self, event: Event) {
        let leases = &mut self.record.leases;
        match event {
            Event::LeaseAcquired => {
                leases.acquired_in = Some(self.node.term());
                leases.is_release_requested = false;
            }
            Event::ReleaseRequested => leases.is_release_requested = true,
            Event::LeaseLost => leases.acquired_in = None,
            _ => {}
        }
    }

    /// Checks the leases that the node shows. It had the `previous` document before the latest call.
    pub(super) fn judge_leases(&mut self, previous: &PlainDocument) {
        if self.node.role() != Role::Leader {
            self.record.leases.leadership = None;
        }
        if self.has_clock_gone_back() {
            // Only a retired node goes on with such a clock. `turn_clock_back` has checked that it shows no lease.
            return;
        }
        self.judge_held_lease(previous);

        let lease = self.node.lease(self.clock);
        self.record.leases.shown_until = lease.map_or(Instant::MIN, |left| self.now + left);
        let Some(left) = lease else { return };
        let leases = &self.record.leases;
        require!(LeaseIsEarned, leases.leadership.is_some(), "has a lease, but does not lead");
        require!(LeaseIsEarned, left > Duration::ZERO, "shows a lease that has ended");
        require!(HandoverIsFinal, leases.successor().is_none(), "has a lease after it has sent TimeoutNow");
        if self.options.has_exclusive_leases {
            let is_held = leases.shown_until <= leases.held_until && leases.acquired_in == Some(self.node.term());
            require!(LeaseStaysExclusive, is_held, "shows a lease that its program does not hold in this term");
        } else {
            self.expect_earned(left, &self.record.document, self.options.timing.election_timeout_min);
        }
    }

    pub(super) fn judge_new_lease(&self) {
        require!(LeaseIsEarned, self.record.leases.shown_until > self.now, "reports a lease that it does not have");
        let end = self.record.leases.inherited_until;
        require!(
            LeaseStaysExclusive,
            end <= self.now,
            "reports a lease, but a peer may work until {}",
            end.as_micros()
        );
    }

    /// Checks that a node which waits has reported all bad news, and wakes in time for the next.
    pub(super) fn judge_waiting_leader(&self) {
        let leases = &self.record.leases;
        if let Some(term) = leases.acquired_in {
            let lasts = self.wake_at <= leases.end() || self.is_backed(self.wake_at, &self.record.document);
            require!(LeaseIsEarned, leases.end() > self.now && lasts, "does not report the end of its lease in time");
            let is_deposed = leases.leadership.is_none() || term != self.node.term();
            let must_stop = is_deposed && self.options.has_exclusive_leases;
            require!(
                LeaseStaysExclusive,
                !must_stop || leases.is_release_requested,
                "does not ask its program to stop"
            );
        }

        if let Some(Leadership { elected_at, answered_at, .. }) = &leases.leadership {
            let silence = |id| self.now - *answered_at.get(&id).unwrap_or(elected_at);
            let is_heard = |id| id == self.id || silence(id) < self.options.timing.election_timeout_max;
            require!(LeadershipIsEarned, self.record.document.has_majority(is_heard), "leads on without a quorum");
        }
    }

    /// Checks a `TimeoutNow` of the node.
    pub(super) fn judge_handover(&mut self, to: NodeId) {
        self.expect_no_exclusive_lease("hands over");
        require!(HandoverIsFinal, self.kind_of(to) == MemberKind::Voter, "hands over to a node that cannot lead");
        if let Some(leadership) = &mut self.record.leases.leadership {
            require!(HandoverIsFinal, *leadership.successor.get_or_insert(to) == to, "names a second successor");
        }
    }

    pub(super) fn is_backed_now(&self) -> bool {
        self.is_backed(self.now + TICK, &self.record.document)
    }

    /// Returns whether a majority has promised to vote for nobody else before `end`.
    fn is_backed(&self, end: Instant, document: &PlainDocument) -> bool {
        let leases = &self.record.leases;
        leases.leadership.is_some()
            && document.has_majority(|id| id == self.id || leases.promised_until(id) >= Some(end))
    }

    fn expect_earned(&self, lease: Duration, document: &PlainDocument, restart_wait: Duration) {
        let end = self.now + lease;
        let is_backed = self.is_backed(end, document);
        require!(LeaseIsEarned, is_backed, "has a lease until {}, which no majority has promised", end.as_micros());
        require!(LeaseIsEarned, lease <= restart_wait, "has a lease that would outlast its restart wait");
    }

    fn record_heartbeat_reply(&mut self, from: NodeId, echo: Instant, promise: Duration) {
        let end = echo + self.less_drift(promise);
        let Some(leadership) = &mut self.record.leases.leadership else { return };
        let elected_at = leadership.elected_at;
        if echo < elected_at || echo > self.now {
            // No heartbeat of this leadership was sent then.
            return;
        }

        let answered_at = leadership.answered_at.entry(from).or_default();
        *answered_at = echo.max(*answered_at);
        let until = leadership.promised_until.entry(from).or_default();
        *until = end.max(*until);
        if self.record.leases.inherited_until > self.now {
            // The predecessor may have had this promise too.
            self.inherit(elected_at, promise);
        }
    }

    /// Returns the least that a time on one clock takes on another.
    fn less_drift(&self, time: Duration) -> Duration {
        let drift = u64::from(self.options.timing.clock_drift_max_percent);
        Duration::from_micros(time.as_micros().saturating_mul(100 - drift) / (100 + drift))
    }
}

/// Exclusive leases: the one that the program holds, and those inherited from peers with plain leases.
impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    pub(super) fn expect_no_exclusive_lease(&self, deed: &str) {
        let end = self.record.leases.exclusive_until();
        require!(LeaseStaysExclusive, end <= self.now, "{deed}, but a program may work until {}", end.as_micros());
    }

    /// Checks that an exclusive lease survives a change of the voters of this document.
    pub(super) fn expect_free_to_change_voters(&self, document: &PlainDocument) {
        if !self.is_backed(self.record.leases.exclusive_until(), document) {
            self.expect_no_exclusive_lease("changes voters that do not back the whole lease");
        }
    }

    pub(super) fn record_predecessor(&mut self, leader: NodeId) {
        self.record.leases.is_predecessor_plain = !self.may_be_exclusive(leader);
        self.record.leases.followed_term = self.node.term();
    }

    /// Records that a peer may have ended its own lease early by voting for the node.
    pub(super) fn inherit_from_supporter(&mut self, id: NodeId) {
        let may_have_led = match self.kind_of(id) {
            MemberKind::Voter => true,
            MemberKind::Witness => self.record.leases.followed_term < self.record.document.version.term,
            _ => false,
        };
        if may_have_led && !self.may_be_exclusive(id) {
            self.inherit(self.now, self.options.timing.election_timeout_min);
        }
    }

    fn inherit_at_election(&mut self) {
        let is_plain = |member: &Member| self.kind_of(member.id) == MemberKind::Voter && self.is_plain(member.id);
        if self.record.leases.is_predecessor_plain || self.record.document.members.iter().any(is_plain) {
            self.inherit(self.now, self.options.timing.election_timeout_min);
        }
        self.record.leases.is_predecessor_plain = false;
    }

    fn inherit(&mut self, from: Instant, lease: Duration) {
        if self.options.has_exclusive_leases {
            let drift = u64::from(self.options.timing.clock_drift_max_percent);
            let longest = Duration::from_micros(lease.as_micros().saturating_mul(100 + drift) / (100 - drift));
            self.record.leases.inherited_until = self.record.leases.inherited_until.max(from + longest);
        }
    }

    fn judge_held_lease(&mut self, previous: &PlainDocument) {
        let held = self.node.held_lease(self.clock);
        require!(LeaseIsEarned, held != Some(Duration::ZERO), "holds a lease that has ended");
        let left = held.unwrap_or(Duration::ZERO);
        let known = self.record.leases.held_until - self.now;
        require!(LeaseStaysExclusive, left >= known, "shortens the lease that its program holds");

        if left > known {
            self.expect_earned(left, previous, self.less_drift(self.options.timing.election_timeout_min));
            let leases = &mut self.record.leases;
            require!(HandoverIsFinal, leases.successor().is_none(), "holds a lease after it has sent TimeoutNow");
            require!(LeaseStaysExclusive, leases.acquired_in.is_some(), "renews a lease that it has reported as lost");
            leases.held_until = self.now + left;
        }
    }
}
