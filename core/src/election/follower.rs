//! Followers: they follow a leader and answer candidates.
//!
//! # Which heartbeats count
//!
//! A heartbeat and its reply each have a time on the sender's clock (`sent`), and return a time on the receiver's clock
//! (`echo`). Nobody compares two clocks. Here, the shortest election timeout is 150:
//!
//! ```text
//! leader's clock                                           follower's clock
//!      <---- reply { sent: 70 } --------------------------  70
//! 500  ----- heartbeat { sent: 500, echo: 70 } ---------->  120  the echo is recent: 120 - 70 < 150
//!      <---- reply { echo: 500, promise: 150 } -----------  120  no vote for another node until 120 + 150
//! the lease lasts until 500 + 150, less the drift
//! ```
//!
//! A heartbeat *counts* only if its echo is recent. Otherwise an attacker could hold back the last heartbeats of a dead
//! leader and deliver them one by one, and no follower would ever start an election.

use super::{Election, LastHeartbeat, Peer, Pending, RoleState, Sender};
use crate::{
    message::{Body, Verdict},
    persistence::Saved,
    stats::{Reason, count},
    time::{Duration, Instant},
    types::Term,
};

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Answers a heartbeat, and follows its sender if the heartbeat counts.
    pub(super) fn handle_heartbeat(&mut self, from: &Sender, sent: Instant, echo: Option<Instant>) {
        let is_recent = self.is_recent(echo);
        let is_leader_here = matches!(self.role, RoleState::Leader(_));
        let follows_sender = self.leader == Some(from.member.id);
        let Some(peer) = self.peers.get_mut(from.index) else { return };

        if !from.is_current {
            // The heartbeat is of an earlier term. If node 1 has led term 4 and leads term 5 too, its late heartbeat of
            // term 4 needs no reply: node 1 knows the present term.
            if !follows_sender {
                // Any other sender learns from the reply that its term is over.
                peer.heartbeat_counted = false;
                peer.send(Pending::HeartbeatReply);
            }
            return;
        }
        if is_leader_here {
            // A term cannot have two leaders, unless somebody with the key lies.
            count(&mut self.stats.impossible_messages);
            return;
        }
        if Some(sent) < peer.heartbeat_sent.max(peer.round) {
            // This heartbeat was overtaken, so it does not count. For example, it was sent at 500, and the sender's
            // heartbeat of 550 or its pre-vote request of 700 has arrived already.
            if follows_sender {
                // The leader still needs a recent time to echo, even if an attacker reorders all its heartbeats.
                peer.send(Pending::HeartbeatReply);
            }
            return;
        }

        peer.record_timestamp(sent);
        peer.heartbeat_sent = Some(sent);
        peer.heartbeat_counted = is_recent;
        // A heartbeat that does not count gets a reply too, so that the next one has a recent echo.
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
            // This ends a campaign, if there is one (thesis, section 3.4).
            self.turn.has_let_others_go_first = false;
            self.rounds.without_quorum = 0;
            self.role = RoleState::Follower;
            self.leader = Some(id);
            self.heartbeat_timer.stop();
            self.record(Reason::LeaderHeard { leader: id });
        }
        self.note_leader(leader.index);
        self.judge_preferred_leader(leader.index, is_new);
    }

    /// Builds the reply to the latest heartbeat of a peer. The leader's lease rests on it: see [`Self::lease_end`].
    pub(super) fn heartbeat_reply(&self, peer: &Peer) -> Body {
        // Only a heartbeat that counted makes this node refuse votes: see `protects_leader`.
        let promise = if peer.heartbeat_counted { self.settings.timing.election_timeout_min } else { Duration::ZERO };
        // The leader's lease lasts until `echo + promise`, so the echo must be the time of the heartbeat: 500 + 150.
        // `peer.timestamp` may be that of a later message, say 600, which has not renewed the promise. The lease would
        // then last until 750, although this node may vote again from 650.
        let echo = peer.heartbeat_sent;
        let available = self.may_campaign() && !self.is_reluctant;
        Body::HeartbeatReply { echo, sent: self.now, promise, available }
    }

    /// Answers a request for a pre-vote. A pre-vote binds this node to nothing.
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
            // The peer is about to campaign, and a second candidate would split the votes.
            self.postpone_campaign_for(from.member);
        }
    }

    /// Decides whether a candidate would get this node's vote if it started an election now (thesis, section 9.6).
    pub(super) fn pre_vote_verdict(&self, candidate: &Peer) -> Verdict {
        if let Some(refusal) = self.refusal(candidate) {
            refusal
        } else if candidate.asked_term < self.term() {
            // The candidate has missed a term. The reply tells it the present one.
            Verdict::StaleTerm
        } else {
            Verdict::Granted
        }
    }

    /// Votes for a candidate, if it may (thesis, section 3.4). The reply is sent when the vote is saved.
    ///
    /// This node does not check who is a voter, because its list of members may be out of date. The candidate's list is
    /// at least as new, so the candidate decides which votes count.
    pub(super) fn handle_request_vote(&mut self, from: &Sender, term: Term, released_term: Option<Term>) {
        let candidate = from.member.id;
        let may_vote = from.is_current
            // A leader with an older document could undo a committed change.
            && from.document >= self.document().version
            // A candidate or a leader has voted for itself.
            && matches!(self.role, RoleState::Follower | RoleState::PreCandidate { .. })
            // A lease may rest on this node's promise.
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

    /// Returns the answer to a candidate's latest request for a vote. Only a saved vote is granted.
    pub(super) fn vote_verdict(&self, saved: Saved<'_, PEERS_MAX, VALUE_MAX>, candidate: &Peer) -> Verdict {
        // A vote holds for one term. If node 2 asks in term 6, a saved vote for node 2 in term 5 must not grant that.
        let vote = if candidate.asked_term == saved.term() { saved.vote() } else { None };
        if vote == Some(candidate.member.id) {
            Verdict::Granted
        } else if let Some(refusal) = self.refusal(candidate) {
            refusal
        } else if vote.is_some() {
            Verdict::AlreadyVoted
        } else {
            // Either the request is old: it is of term 4, and this node is in term 5. Or this node did not vote because
            // of a promise to a leader, which has run out before this reply. After `StaleTerm`, a candidate asks again.
            Verdict::StaleTerm
        }
    }

    /// Returns why this node would refuse the candidate in any term.
    fn refusal(&self, candidate: &Peer) -> Option<Verdict> {
        if candidate.document < self.document().version {
            return Some(Verdict::OldDocument);
        }
        if !self.protects_leader(None) {
            return None;
        }

        Some(match self.leader_heard_ago() {
            // No leader was heard since the start, so the refusal is for a promise from before the restart.
            None => Verdict::JustStarted,
            // The refusal is for a longer promise from before the restart. For example, this node has promised 1,000,
            // restarts at 0 with a timeout of 150, and hears a leader at 100. At 300, only the old promise holds.
            Some(ago) if ago >= self.settings.timing.election_timeout_min && self.keeps_earlier_promise() => {
                Verdict::JustStarted
            }
            Some(ago) => Verdict::LeaderHeard { ago },
        })
    }

    /// Campaigns at once, because the leader hands its leadership over (thesis, section 3.10).
    pub(super) fn handle_timeout_now(&mut self, from: &Sender, echo: Option<Instant>) {
        let is_from_leader = from.is_current && self.leader == Some(from.member.id);
        // An attacker must not be able to hold a request back, and start an election at a time of their choice.
        if is_from_leader && self.is_recent(echo) && self.may_campaign() {
            self.campaign(Some(self.term()));
        }
    }

    /// Returns whether a message was sent less than the shortest election timeout ago, as its echo proves.
    fn is_recent(&self, echo: Option<Instant>) -> bool {
        // An echo from the future was made by an earlier incarnation of this node, on another clock.
        echo.is_some_and(|echo| echo <= self.now && self.now - echo < self.settings.timing.election_timeout_min)
    }
}
