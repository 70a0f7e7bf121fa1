//! The election: Raft's leader election without a log.
//!
//! The rules come from Ongaro's thesis, "Consensus: Bridging Theory and Practice" (2014):
//!
//! | rule | section | function |
//! |---|---|---|
//! | One vote per term | 3.4 | `Persistence::vote_for` |
//! | A majority of votes wins | 3.4 | `Election::finish_election` |
//! | A later term ends every role | 3.3 | `Election::adopt_term` |
//! | A candidate that hears the leader of its term follows it | 3.4 | `Election::follow` |
//! | A leader of an earlier term is told the later one | 3.3 | `Election::handle_heartbeat` |
//! | Random election timeouts | 3.4, 9.3 | `Election::draw_election_timeout` |
//! | Save before send | 3.8 | `Persistence::saved` |
//! | Leadership transfer | 3.10 | `Election::begin_transfer`, `Election::handle_timeout_now` |
//! | Refuse votes while a leader is heard | 4.2.3 | `Election::protects_leader` |
//! | A leader without a quorum steps down | 6.2 | `Election::handle_quorum_timeout` |
//! | Leases | 6.4.1 | `Election::lease_end`, `Election::heartbeat_reply` |
//! | Pre-vote | 9.6 | `Election::start_pre_vote`, `Election::pre_vote_verdict` |
//!
//! In place of Raft's log, each node keeps one *document* with the members and a shared value. Where Raft's voters
//! compare logs, these voters compare the versions of their documents. The submodule `document` has those rules.
//!
//! This file has what all roles share. The submodules have the transitions of each role, the first election
//! (`founding`), the order in which followers campaign (`succession`), leases that a hand-over waits for (`exclusive`),
//! promises from before a restart (`earlier_promise`), members that are too small for a document (`room`), and a
//! preferred peer that keeps resetting (`resets`).
//!
//! A follower states the length of its promise. The leader never assumes another node's timeout, so you can change
//! timeouts one node at a time.

mod candidate;
mod document;
mod earlier_promise;
mod events;
mod exclusive;
mod follower;
mod founding;
mod incarnation;
#[cfg(feature = "messages")]
mod invariants;
mod leader;
mod outgoing;
mod peer;
#[cfg(feature = "record")]
mod recorded;
mod resets;
mod room;
mod saving;
#[cfg(feature = "messages")]
mod snapshot;
mod succession;
mod transfer;
#[cfg(feature = "messages")]
mod typed;

use heapless::Vec;

use crate::{
    config::{Config, Member, Settings},
    document::{Document, DocumentVersion},
    message::{Body, Message},
    persistence::Persistence,
    quorum::VoterSet,
    rng::Rng,
    state::PersistentState,
    stats::{Reason, Stats},
    time::{Duration, Instant, Timer},
    types::{MemberKind, NodeId, Role, Term},
};

use candidate::Rounds;
pub use events::PeerView;
use events::Reported;
use exclusive::{Exclusive, LeaseKind};
pub(crate) use leader::Answer;
use leader::Leadership;
pub(crate) use outgoing::Outgoing;
use peer::{Peer, Pending};
pub(crate) use resets::ATTEMPT_TIME_MAX;
use resets::Resets;
#[cfg(feature = "messages")]
pub use snapshot::{FullSnapshot, PeerSnapshot, RoleSnapshot, Snapshot};
use succession::Turn;
use transfer::Preference;
#[cfg(feature = "messages")]
pub use typed::ElectionOutput;

/// The longest time between two polls, so that the program can use a timer of 32 bits.
const WAIT_MAX: Duration = Duration::from_secs(3600);

/// An election, without datagrams: messages go in and out as values. [`crate::Node`] adds authentication.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "record", serde(into = "recorded::Layout<PEERS_MAX, VALUE_MAX>"))]
#[cfg_attr(feature = "record", serde(from = "recorded::Layout<PEERS_MAX, VALUE_MAX>"))]
pub struct Election<const PEERS_MAX: usize, const VALUE_MAX: usize = 0> {
    settings: Settings,
    /// The other nodes, in the order of [`PersistentState::peers`]. Some may not be members any longer.
    peers: Vec<Peer, PEERS_MAX>,
    /// The number of votes that wins an election.
    quorum: u32,
    /// The latest document that this node, as a leader, knows to be committed.
    committed: DocumentVersion,
    persistence: Persistence<PEERS_MAX, VALUE_MAX>,
    role: RoleState,
    /// The leader of the current term, if known.
    leader: Option<NodeId>,
    /// The latest time that the program has passed in.
    now: Instant,
    /// Ends the wait for a heartbeat, a round of pre-votes, or an election without a winner. Drawn anew each time.
    election_timer: Timer,
    /// When it ends, a leader sends its next heartbeats, and a candidate repeats its requests.
    heartbeat_timer: Timer,
    /// Until then this node neither votes nor campaigns, because it has restarted: see [`Self::handle_saved`].
    restart_wait_until: Instant,
    last_heartbeat: Option<LastHeartbeat>,
    /// When this node cast a vote that is not saved yet: see [`Self::stop_timer_until_vote_is_saved`].
    unsaved_vote_since: Option<Instant>,
    /// How long the save of the latest vote took; before the first vote, that of the start. A [`Duration`] would make
    /// a [`crate::Node`] larger.
    save_micros: u32,
    /// The program has told this node not to campaign.
    paused: bool,
    /// See [`crate::Command::SetReluctant`].
    is_reluctant: bool,
    turn: Turn,
    rounds: Rounds,
    preference: Preference,
    exclusive: Exclusive,
    reported: Reported,
    rng: Rng,
    stats: Stats,
}

/// The role of a node, with the state that only this role has.
#[derive(Clone, Copy, Debug)]
enum RoleState {
    Follower,
    PreCandidate {
        /// When this round of pre-votes began.
        round: Instant,
        granted: VoterSet,
        answered: VoterSet,
    },
    Candidate {
        /// See [`Body::RequestVote`].
        released_term: Option<Term>,
        granted: VoterSet,
        answered: VoterSet,
    },
    Leader(Leadership),
}

/// The latest heartbeat accepted as proof of a live leader: see [`Election::handle_heartbeat`].
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
struct LastHeartbeat {
    at: Instant,
    term: Term,
}

/// The sender of a message.
struct Sender {
    /// Its index in `peers`.
    index: usize,
    member: Member,
    /// Whether the message has this node's current term.
    is_current: bool,
    /// The version of the document that the sender has saved.
    document: DocumentVersion,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Starts a node. The caller has prepared its state with [`PersistentState::start`].
    #[inline(never)] // With `Connections::new`, saves 328 bytes of stack on a Cortex-M0+.
    pub(crate) fn start(config: Config<PEERS_MAX>, state: PersistentState<PEERS_MAX, VALUE_MAX>, now: Instant) -> Self {
        const { assert!(PEERS_MAX < crate::MEMBERS_MAX, "PEERS_MAX must be less than MEMBERS_MAX") };
        let Config { settings, seed, has_exclusive_leases, .. } = config;
        let rng = Rng::new([seed, settings.id.0.into(), state.boot.0.into()]);
        let mut stats = Stats::new(now);
        if state.retired {
            stats.record(now, Reason::Retired);
        }
        let reported = Reported::new(state.document.version);
        // The state of another node must stay as it is, so that its owner can still start with it.
        let needs_save = state.document.own.id == settings.id;
        let mut election = Self {
            settings,
            peers: Vec::new(),
            quorum: 0,
            committed: DocumentVersion::NONE,
            persistence: Persistence::new(state, needs_save),
            role: RoleState::Follower,
            leader: None,
            now,
            election_timer: Timer::STOPPED,
            heartbeat_timer: Timer::STOPPED,
            restart_wait_until: Instant::MAX,
            last_heartbeat: None,
            unsaved_vote_since: None,
            save_micros: 0,
            paused: false,
            is_reluctant: false,
            turn: Turn::default(),
            rounds: Rounds::default(),
            preference: Preference::default(),
            exclusive: Exclusive { is_enabled: has_exclusive_leases, ..Exclusive::default() },
            reported,
            rng,
            stats,
        };
        election.update_peers();
        election
    }

    /// Processes a message from the peer with this index.
    #[cfg_attr(target_os = "none", inline(never))] // Saves a supervised node 110 bytes on a Cortex-M3.
    pub(crate) fn receive(&mut self, from: usize, Message { term, document, body }: Message) {
        let Some(member) = self.peers.get(from).map(|peer| peer.member) else { return };
        self.end_isolation();
        self.forget_earlier_promise();
        self.compare_documents(from, document);

        if term > self.term() && self.accepts_term_of(&body) {
            self.adopt_term(term, member.id, &body);
            if self.term() > term {
                // `adopt_term` has started a campaign in the term after `term`, so the message is out of date.
                return;
            }
        }

        let sender = &Sender { index: from, member, is_current: term == self.term(), document };
        match body {
            Body::Heartbeat { sent, echo } => self.handle_heartbeat(sender, sent, echo),
            Body::HeartbeatReply { echo, sent, promise, available } => {
                self.handle_heartbeat_reply(sender, echo, sent, promise, available);
                self.handle_confirmation(sender);
            }
            Body::RequestPreVote { round } => {
                self.note_timeout(sender);
                self.handle_request_pre_vote(sender, term, round);
            }
            Body::RequestPreVoteReply { round, verdict, sent } => {
                self.handle_pre_vote_reply(sender, round, verdict, sent);
            }
            Body::RequestVote { released_term } => self.handle_request_vote(sender, term, released_term),
            Body::RequestVoteReply { verdict, sent } => self.handle_vote_reply(sender, verdict, sent),
            Body::TimeoutNow { echo } => self.handle_timeout_now(sender, echo),
            Body::CompareDocuments => {
                self.note_timeout(sender);
                self.answer_announcement(sender);
            }
        }
    }

    /// Moves time on, and does what is due.
    pub(crate) fn handle_timers(&mut self, now: Instant) {
        if self.advance(now) >= self.next_timer() {
            self.expire_timers();
        }
    }

    fn next_timer(&self) -> Instant {
        let next = self.election_timer.deadline().min(self.heartbeat_timer.deadline());
        self.leadership().map_or(next, |leadership| next.min(leadership.next_timer()))
    }

    #[cold] // Few polls find a timer due. See the measurement at `news`.
    fn expire_timers(&mut self) {
        let now = self.now;
        self.forget_earlier_promise();
        if self.leadership_mut().is_some_and(|leadership| leadership.quorum_timer.expire(now)) {
            self.handle_quorum_timeout();
        }
        if self.leadership_mut().is_some_and(|leadership| leadership.transfer_timer.expire(now)) {
            self.handle_transfer_timeout();
        }
        if self.election_timer.expire(now) {
            self.handle_election_timeout();
        }
        if self.heartbeat_timer.expire(now) {
            match self.role {
                RoleState::Leader(_) => self.handle_heartbeat_interval(),
                RoleState::PreCandidate { .. } | RoleState::Candidate { .. } => self.repeat_requests(),
                RoleState::Follower => {}
            }
        }
    }

    /// Returns how long the program can wait before it polls again: until the next timer, save or event is due, but not
    /// past `deadline`.
    pub(crate) fn wait(&self, deadline: Instant) -> Duration {
        let next = deadline.min(self.next_timer());
        (next.min(self.persistence.next_poll()).min(self.next_event()) - self.now).min(WAIT_MAX)
    }

    /// Returns whether this node enters the later term of a message.
    fn accepts_term_of(&self, body: &Body) -> bool {
        match body {
            // These three do not show that a new leader exists. A node that was cut off for a while must not depose a
            // healthy leader with them (thesis, section 4.2.3).
            Body::RequestVote { released_term } => !self.protects_leader(*released_term),
            Body::RequestPreVote { .. } | Body::CompareDocuments => !self.protects_leader(None),
            _ => true,
        }
    }

    /// Enters the later term of a message.
    fn adopt_term(&mut self, term: Term, from: NodeId, body: &Body) {
        let own_term = self.term();
        let had_lease = self.has_lease();
        self.enter_term(term, Reason::HigherTerm { from, term });

        // Without a lease, another leader may exist in the later term, and the two would depose each other in turn.
        if had_lease && body.is_reply() && self.may_campaign() {
            // The lease proves that the later term has no leader. The followers still refuse every other candidate, so
            // waiting would leave the cluster without a leader for an election timeout.
            self.campaign(Some(own_term));
        }
    }

    fn enter_term(&mut self, term: Term, reason: Reason) {
        self.persistence.enter_term(term);
        for peer in &mut self.peers {
            peer.forget_timestamps();
        }
        self.become_follower(reason);
    }

    fn become_follower(&mut self, reason: Reason) {
        let was_follower = matches!(self.role, RoleState::Follower);
        self.role = RoleState::Follower;
        self.leader = None;
        self.heartbeat_timer.stop();
        self.exclusive.is_of_this_leadership = false;
        if !was_follower {
            // A follower keeps its timer. Otherwise a node that keeps raising the term would keep it from campaigning.
            self.restart_election_timer();
        }
        self.record(reason);
    }

    /// Returns whether this node refuses votes, because a lease may rest on that (thesis, section 4.2.3).
    ///
    /// `released_term` is the term of a leader that has given up its leadership. This node no longer protects that
    /// leader, nor leaders of earlier terms.
    fn protects_leader(&self, released_term: Option<Term>) -> bool {
        if self.bars_successor() {
            // A program still works under an exclusive lease, so `released_term` does not count.
            return true;
        }

        let protected_term = if matches!(self.role, RoleState::Leader(_)) {
            self.term()
        } else if self.has_just_started() {
            // This node may have forgotten a promise, and does not know the term of that leader.
            return true;
        } else {
            let is_bound = self.keeps_earlier_promise();
            match self.last_heartbeat {
                // The promise of the latest heartbeat reply lasts.
                Some(heartbeat) if self.now - heartbeat.at < self.settings.timing.election_timeout_min => {
                    heartbeat.term
                }
                // A promise from before the restart lasts. Its leader's term is at most that of the latest heartbeat.
                Some(heartbeat) if is_bound => heartbeat.term,
                _ => return is_bound,
            }
        };
        // `None` is less than any term, so the leader stays protected if nobody has released it.
        released_term < Some(protected_term)
    }

    /// Returns the time since a leader was heard; none if that did not happen since the start.
    fn leader_heard_ago(&self) -> Option<Duration> {
        match self.role {
            RoleState::Leader(_) => Some(Duration::ZERO),
            // This node has stopped leading, but its program still works.
            _ if self.holds_lease() => Some(Duration::ZERO),
            _ => self.last_heartbeat.map(|heartbeat| self.now - heartbeat.at),
        }
    }

    /// Returns when a heartbeat has last counted; [`Instant::MIN`] if none has.
    pub(crate) fn leader_heard_at(&self) -> Instant {
        self.last_heartbeat.map_or(Instant::MIN, |heartbeat| heartbeat.at)
    }

    fn restart_election_timer(&mut self) {
        let timeout = self.draw_election_timeout();
        self.start_election_timer(timeout);
    }

    fn start_election_timer(&mut self, timeout: Duration) {
        self.turn.has_postponed_campaign = false;
        self.election_timer.start(self.now + timeout);
    }

    /// Returns a random election timeout. Every wait has its own, because nodes that campaign at the same time split
    /// the votes (thesis, section 3.4).
    #[inline(never)] // Saves 640 bytes on a Cortex-M3.
    fn draw_election_timeout(&mut self) -> Duration {
        let timing = &self.settings.timing;
        let range = timing.election_timeout_max - timing.election_timeout_min;
        // The range is an hour at most, which is less than 2^32 microseconds.
        let range = u32::try_from(range.as_micros()).unwrap_or(u32::MAX);
        timing.election_timeout_min + Duration::from_micros(self.rng.up_to(range).into())
    }

    #[cfg_attr(target_os = "none", inline(never))] // Saves a supervised node 80 bytes on a Cortex-M3.
    fn may_campaign(&self) -> bool {
        self.document().own.kind == MemberKind::Voter
            && !self.paused
            && !self.persistence.state().retired
            && !self.has_just_started()
    }

    pub(crate) const fn has_only_vote(&self) -> bool {
        self.quorum == 1 && self.document().own.kind.has_vote()
    }

    /// Returns whether the restart wait lasts: see [`Self::handle_saved`].
    pub(crate) fn has_just_started(&self) -> bool {
        self.now < self.restart_wait_until
    }

    /// Moves to `now`, unless that is earlier than the latest time seen, and returns the present time.
    pub(crate) fn advance(&mut self, now: Instant) -> Instant {
        self.now = self.now.max(now);
        self.now
    }

    const fn leadership(&self) -> Option<&Leadership> {
        if let RoleState::Leader(leadership) = &self.role { Some(leadership) } else { None }
    }

    const fn leadership_mut(&mut self) -> Option<&mut Leadership> {
        if let RoleState::Leader(leadership) = &mut self.role { Some(leadership) } else { None }
    }

    fn record(&mut self, reason: Reason) {
        #[cfg(feature = "defmt")]
        defmt::debug!("{}: {}", self.term(), reason);
        self.stats.record(self.now, reason);
    }

    /// Returns the latest term known.
    pub const fn term(&self) -> Term {
        self.persistence.term()
    }

    /// Returns the leader of that term, if known.
    pub const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Returns the role of this node.
    pub const fn role(&self) -> Role {
        match self.role {
            RoleState::Follower => Role::Follower,
            RoleState::PreCandidate { .. } => Role::PreCandidate,
            RoleState::Candidate { .. } => Role::Candidate,
            RoleState::Leader(_) => Role::Leader,
        }
    }

    /// Returns the state in memory, which may not be saved yet.
    pub const fn state(&self) -> &PersistentState<PEERS_MAX, VALUE_MAX> {
        self.persistence.state()
    }

    /// Returns the members and the shared value.
    pub const fn document(&self) -> &Document<PEERS_MAX, VALUE_MAX> {
        &self.persistence.state().document
    }

    /// Returns whether term, vote and boot (the count of this node's starts) are saved, so that the node may send.
    pub(crate) fn may_send(&self) -> bool {
        self.persistence.saved().is_some()
    }

    /// Returns counters, why the role last changed, and the latest refusal of a vote or pre-vote since then.
    pub fn stats(&self) -> Stats {
        Stats { waits_for_save: !self.persistence.is_all_saved(), ..self.stats }
    }

    #[cfg(feature = "record")]
    pub(crate) const fn now(&self) -> Instant {
        self.now
    }

    pub(crate) const fn stats_mut(&mut self) -> &mut Stats {
        &mut self.stats
    }

    pub(crate) const fn settings(&self) -> &Settings {
        &self.settings
    }

    pub(crate) const fn settings_mut(&mut self) -> &mut Settings {
        &mut self.settings
    }
}
