//! Leadership transfer, on command and to better leaders, and the other commands.

use super::{Election, Peer, Pending, RoleState, exclusive::WaitingTransfer};
use crate::{
    config::Member,
    error::CommandError,
    event::Command,
    stats::Reason,
    time::{Duration, Instant},
    types::{MemberKind, NodeId, Term},
};

/// How many election timeouts a peer of higher priority must answer without a gap before it gets the leadership, and
/// how many it must lead before the transfer counts as a success.
const PREFERRED_HEALTHY_TIMEOUTS: u32 = 10;

/// How often that time is doubled at most: once for each transfer that was no success.
const PREFERRED_DOUBLINGS_MAX: u8 = 6;

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Carries out a command.
    ///
    /// # Errors
    /// [`CommandError`]: nothing has changed.
    pub fn handle_command(&mut self, now: Instant, command: Command) -> Result<(), CommandError> {
        self.advance(now);
        if self.persistence.state().retired {
            return Err(CommandError::Retired);
        }
        match command {
            Command::Transfer(to) => self.transfer(to)?,
            Command::Resume => self.paused = false,
            #[expect(deprecated, reason = "programs of release 0.0 send it")]
            Command::Pause | Command::Resign => self.pause(),
            Command::RaiseTerm(term) => self.raise_term(term),
            Command::ReleaseLease => self.release_hold(),
            Command::SetReluctant(is_reluctant) => {
                self.is_reluctant = is_reluctant;
                self.stood_back &= is_reluctant;
                self.prefer_better_leader();
            }
        }
        Ok(())
    }

    /// Enters a later term. A leader whose program holds a lease campaigns at once, so that heartbeats go on while the
    /// program stops: compare [`Self::adopt_term`].
    fn raise_term(&mut self, term: Term) {
        let (own_term, keeps_leading) = (self.term(), self.holds_lease() && self.has_lease());
        if term > own_term {
            self.enter_term(term, Reason::TermRaised { term });
            if keeps_leading && self.may_campaign() {
                self.campaign(Some(own_term));
            }
        }
    }

    pub(super) fn pause(&mut self) {
        self.paused = true;
        let steps_down = match self.role {
            RoleState::Follower => false,
            RoleState::PreCandidate { .. } | RoleState::Candidate { .. } => true,
            RoleState::Leader { .. } => self.transfer(None).is_err() && !self.bars_successor(),
        };
        if steps_down {
            self.become_follower(Reason::Paused);
        }
    }

    pub(super) fn transfer(&mut self, to: Option<NodeId>) -> Result<(), CommandError> {
        let RoleState::Leader { successor, .. } = self.role else { return Err(CommandError::NotLeader) };
        match successor.or(self.exclusive.transfer.and_then(|waiting| waiting.to)) {
            Some(successor) if to.is_none_or(|to| to == successor) => Ok(()),
            Some(successor) => Err(CommandError::HandingOver { to: successor }),
            None => {
                let successor = self.best_successor(to, Duration::ZERO).ok_or(CommandError::NoSuccessor)?;
                self.begin_transfer(successor.member.id, to);
                Ok(())
            }
        }
    }

    /// Asks a peer to campaign at once (thesis, section 3.10). The lease ends here: see [`Self::lease_end`].
    ///
    /// While an exclusive lease lasts, the transfer waits. Then the successor is chosen again, unless it was `named`.
    fn begin_transfer(&mut self, to: NodeId, named: Option<NodeId>) {
        if self.bars_successor() {
            if self.exclusive.transfer.replace(WaitingTransfer { to: named }).is_none() {
                self.record(Reason::AwaitsRelease);
            }
            return;
        }
        if let RoleState::Leader { ref mut successor, .. } = self.role {
            *successor = Some(to);
        }
        self.record(Reason::HandingOver { to });
        self.send_to(to, Pending::TimeoutNow);
        self.transfer_timer.start(self.now + self.settings.timing.election_timeout_max);
    }

    /// The successor has not taken over in time. It may still campaign, because the request may be on its way, so the
    /// lease of this term cannot come back. This node starts an election for a new term, or steps down if it is paused.
    pub(super) fn handle_transfer_timeout(&mut self) {
        let own_term = self.term();
        self.become_follower(Reason::HandoverFailed);
        if self.may_campaign() {
            self.campaign(Some(own_term));
        }
    }

    /// Returns the best peer to take over: the one of highest priority, and of several the one that answered last. It
    /// must be a voter that answers and keeps up with the documents, and has answered without a gap for `healthy`.
    /// If `only` is given, no other peer will do.
    ///
    /// A leader that is no longer a voter must go, so it takes an unavailable peer if there is no other. A reluctant one
    /// then campaigns. A paused one does not, and the leader steps down when the transfer times out.
    fn best_successor(&self, only: Option<NodeId>, healthy: Duration) -> Option<&Peer> {
        let must_go = self.document().own.kind != MemberKind::Voter && !self.replays_format_up_to(2);
        let can_lead = |peer: &&Peer| {
            peer.member.kind == MemberKind::Voter
                && (peer.available || must_go)
                && (peer.has_document || self.has_kept_up(peer, self.settings.timing.election_timeout_min))
                && self.now - peer.answered_heartbeat_at < self.settings.timing.election_timeout_min
                && self.now - peer.healthy_since >= healthy
                && only.is_none_or(|only| peer.member.id == only)
        };
        let rank = |peer: &Peer| (peer.available, peer.member.priority, peer.answered_heartbeat_at);
        let mut best = None;
        for peer in self.peers.iter().filter(can_lead) {
            if best.is_none_or(|best| rank(peer) >= rank(best)) {
                best = Some(peer);
            }
        }
        best
    }

    /// Hands the leadership over to a healthy voter of higher priority, or to any if this node is reluctant.
    ///
    /// A peer that cannot win the election, or loses the leadership soon, would otherwise get it again and again, and
    /// the cluster would be without a leader each time. So every transfer doubles the time that the next one has to
    /// wait, until a preferred leader has proved to be good: see [`Self::judge_preferred_leader`].
    pub(super) fn prefer_better_leader(&mut self) {
        let (own_priority, is_reluctant) = (self.document().own.priority, self.is_reluctant);
        let is_better = |member: Member| is_reluctant || member.priority > own_priority;
        let keeps_leading =
            matches!(self.role, RoleState::Leader { successor: None, .. }) && self.exclusive.transfer.is_none();
        if !keeps_leading || !self.peers.iter().any(|peer| is_better(peer.member)) {
            return;
        }
        let is_urgent = is_reluctant && self.unproven_transfers == 0;
        let healthy = if is_urgent { Duration::ZERO } else { self.preferred_healthy_time(self.unproven_transfers) };
        let Some(peer) = self.best_successor(None, healthy) else { return };
        let Peer { member, .. } = *peer;
        if is_better(member) {
            self.preferred_peer = Some(member.id);
            self.unproven_transfers = (self.unproven_transfers + 1).min(PREFERRED_DOUBLINGS_MAX);
            self.begin_transfer(member.id, Some(member.id));
        }
    }

    /// Forgets earlier failures once the peer that this node has preferred has led long enough. Called with the index
    /// of the leader at every heartbeat; `is_new` at the first one.
    pub(super) fn judge_preferred_leader(&mut self, leader: usize, is_new: bool) {
        let healthy = self.preferred_healthy_time(0);
        let Some(peer) = self.peers.get_mut(leader) else { return };
        if is_new {
            peer.healthy_since = self.now;
        } else if self.preferred_peer == Some(peer.member.id) && self.now - peer.healthy_since >= healthy {
            self.unproven_transfers = 0;
        }
    }

    fn preferred_healthy_time(&self, doublings: u8) -> Duration {
        self.settings.timing.election_timeout_max * (PREFERRED_HEALTHY_TIMEOUTS << doublings)
    }
}
