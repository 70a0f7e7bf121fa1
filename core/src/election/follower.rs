//! Followers: they follow a leader and answer candidates.

use super::{Election, LastHeartbeat, Peer, Pending, RoleState, Sender};
use crate::{
    message::{Body, Verdict},
    persistence::Saved,
    stats::{Reason, count},
    time::{Duration, Instant},
    types::Term,
};

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Processes a heartbeat.
    ///
    /// This node puts the time of its own clock into its replies, and the leader sends the latest one back as `echo`. A
    /// heartbeat *counts* as proof of a live leader only if that time is less than the shortest election timeout ago.
    /// Otherwise an attacker could hold back the last heartbeats of a dead leader and release them one by one, and no
    /// follower would ever start an election.
    pub(super) fn handle_heartbeat(&mut self, from: &Sender, sent: Instant, echo: Option<Instant>) {
        let id = from.member.id;
        let is_recent = self.is_recent(echo);
        let is_leader_here = matches!(self.role, RoleState::Leader { .. });
        let follows_sender = self.leader == Some(id);
        let Some(peer) = self.peers.get_mut(from.index) else { return };
        if !from.is_current {
            // The reply tells the leader of an earlier term that its term is over. If this node already follows the
            // sender in the present term, the heartbeat is only late.
            if !follows_sender {
                peer.heartbeat_counted = false;
                peer.send(Pending::HeartbeatReply);
            }
            return;
        }
        if is_leader_here {
            count(&mut self.stats.impossible_messages);
            return;
        }
        if Some(sent) < peer.heartbeat_sent.max(peer.round) {
            // A later heartbeat or pre-vote request has overtaken this heartbeat, so it does not count. Answer anyway:
            // the leader needs a recent time to echo, even if an attacker reorders its heartbeats.
            if follows_sender {
                peer.send(Pending::HeartbeatReply);
            }
            return;
        }
        peer.record_timestamp(sent);
        peer.heartbeat_sent = Some(sent);
        peer.heartbeat_counted = is_recent;
        peer.send(Pending::HeartbeatReply);
        if is_recent {
            self.follow(from);
        }
    }

    /// Follows the sender of a recent heartbeat for another election timeout.
    fn follow(&mut self, leader: &Sender) {
        let id = leader.member.id;
        let is_new = self.leader != Some(id) || !matches!(self.role, RoleState::Follower);
        self.last_heartbeat = Some(LastHeartbeat { at: self.now, term: self.term() });
        let timeout = self.ranked_timeout(id);
        self.start_election_timer(timeout);
        if is_new {
            self.stood_back = false;
            self.rounds_without_quorum = 0;
            self.role = RoleState::Follower;
            self.leader = Some(id);
            self.heartbeat_timer.stop();
            self.record(Reason::LeaderHeard { leader: id });
        }
        self.note_leader(leader.index);
        self.judge_preferred_leader(leader.index, is_new);
    }

    /// Builds the answer to the latest heartbeat of a peer. If that heartbeat counted, this node promises to vote for
    /// nobody else until the shortest election timeout has passed since the heartbeat arrived. The leader's lease rests
    /// on this promise: see [`Self::lease_end`].
    ///
    /// `echo` is when the leader sent that heartbeat, on the leader's clock. The leader measures the promise from then.
    /// Do not echo `peer.timestamp`, the latest time that the leader has sent in any kind of message. Only heartbeats
    /// renew the promise, so a lease measured from a later message could outlast it.
    pub(super) fn heartbeat_reply(&self, peer: &Peer) -> Body {
        let promise = if peer.heartbeat_counted { self.settings.timing.election_timeout_min } else { Duration::ZERO };
        let available = self.may_campaign() && !self.is_reluctant;
        Body::HeartbeatReply { echo: peer.heartbeat_sent, sent: self.now, promise, available }
    }

    /// Processes a request for a pre-vote.
    pub(super) fn handle_request_pre_vote(&mut self, from: &Sender, term: Term, round: Instant) {
        let Some(peer) = self.peers.get_mut(from.index) else { return };
        if Some(round) < peer.round {
            // The peer has begun a later round, and ignores answers to this one.
            return;
        }
        peer.round = Some(round);
        peer.record_timestamp(round);
        peer.asked_term = peer.asked_term.max(term);
        peer.send(Pending::RequestPreVoteReply);
        if self.peers.get(from.index).is_some_and(|peer| self.pre_vote_verdict(peer) == Verdict::Granted) {
            self.give_way(from.member);
        }
    }

    /// Decides whether a candidate would get this node's vote if it started an election now (thesis, section 9.6).
    pub(super) fn pre_vote_verdict(&self, candidate: &Peer) -> Verdict {
        if let Some(refusal) = self.refusal(candidate) {
            refusal
        } else if candidate.asked_term < self.term() {
            Verdict::StaleTerm
        } else {
            Verdict::Granted
        }
    }

    /// Processes a request for a vote (thesis, section 3.4). The reply is sent when the vote is saved.
    pub(super) fn handle_request_vote(&mut self, from: &Sender, term: Term, released_term: Option<Term>) {
        let candidate = from.member.id;
        let may_vote = from.is_current
            && from.document >= self.document().version
            && matches!(self.role, RoleState::Follower | RoleState::PreCandidate { .. })
            && !self.protects_leader(released_term);
        if may_vote && self.persistence.vote().is_none() {
            self.persistence.vote_for(candidate);
            self.become_follower(Reason::VotedFor { candidate });
            self.stop_timer_until_vote_is_saved();
        }
        if let Some(peer) = self.peers.get_mut(from.index) {
            peer.asked_term = peer.asked_term.max(term);
            peer.send(Pending::RequestVoteReply);
        }
    }

    /// Returns the answer to a candidate's latest request for a vote, from the saved state. If the request was refused
    /// for a reason that has passed since, the answer is `StaleTerm`, because that makes the candidate repeat the
    /// request.
    pub(super) fn vote_verdict(&self, saved: Saved<'_, PEERS_MAX, VALUE_MAX>, candidate: &Peer) -> Verdict {
        let vote = if candidate.asked_term == saved.term() { saved.vote() } else { None };
        if vote == Some(candidate.member.id) {
            Verdict::Granted
        } else if let Some(refusal) = self.refusal(candidate) {
            refusal
        } else if vote.is_some() {
            Verdict::AlreadyVoted
        } else {
            Verdict::StaleTerm
        }
    }

    /// Returns why this node would refuse the candidate in any term: the candidate's document is older, or this node
    /// votes for nobody at present.
    ///
    /// This node does not check whether it is a voter, or whether the candidate is. Its own list of members may be out
    /// of date. The candidate's list is at least as new, so the candidate decides which votes count.
    fn refusal(&self, candidate: &Peer) -> Option<Verdict> {
        if candidate.document < self.document().version {
            Some(Verdict::OldDocument)
        } else if self.protects_leader(None) {
            let is_reason =
                |ago: &Duration| *ago < self.settings.timing.election_timeout_min || !self.keeps_earlier_promise();
            Some(
                self.leader_heard_ago()
                    .filter(is_reason)
                    .map_or(Verdict::JustStarted, |ago| Verdict::LeaderHeard { ago }),
            )
        } else {
            None
        }
    }

    /// Campaigns at once, because the leader hands its leadership over (thesis, section 3.10). A request that was
    /// delayed or replayed is not recent, and is ignored.
    pub(super) fn handle_timeout_now(&mut self, from: &Sender, echo: Option<Instant>) {
        let is_from_leader = from.is_current && self.leader == Some(from.member.id);
        if is_from_leader && self.is_recent(echo) && self.may_campaign() {
            self.campaign(Some(self.term()));
        }
    }

    /// Returns whether a message was sent less than the shortest election timeout ago, as its echo proves.
    fn is_recent(&self, echo: Option<Instant>) -> bool {
        // An echo from the future was made by an earlier run of this node, on another clock.
        echo.is_some_and(|echo| echo <= self.now && self.now - echo < self.settings.timing.election_timeout_min)
    }
}
