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
//! This file has what all roles share. The submodules have the transitions of each role, the order in which followers
//! campaign (`succession`), leases that a hand-over waits for (`exclusive`), promises from before a restart
//! (`earlier_promise`), and members that are too small for a document (`room`).

mod candidate;
#[cfg(feature = "record")]
mod compat;
mod document;
mod earlier_promise;
mod events;
mod exclusive;
mod follower;
mod incarnation;
mod leader;
mod outgoing;
mod peer;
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

#[cfg(feature = "record")]
pub(crate) use compat::ElectionOfFormat1;
pub use events::PeerView;
use events::Reported;
use exclusive::{Exclusive, LeaseKind};
pub(crate) use outgoing::Outgoing;
use peer::{Peer, Pending};
#[cfg(feature = "messages")]
pub use snapshot::{FullSnapshot, PeerSnapshot, RoleSnapshot, Snapshot};
#[cfg(feature = "messages")]
pub use typed::ElectionOutput;

/// The longest time between two polls, so that the program can use a timer of 32 bits.
const WAIT_MAX: Duration = Duration::from_secs(3600);

/// An election, without datagrams: messages go in and out as values. [`crate::Node`] adds authentication.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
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
    /// When it ends, a leader checks whether it still hears a quorum.
    quorum_timer: Timer,
    /// When it ends, a leader gives up on the successor that it hands over to.
    transfer_timer: Timer,
    /// Until then this node neither votes nor campaigns, because it has restarted: see [`Self::handle_saved`].
    restart_wait_until: Instant,
    last_heartbeat: Option<LastHeartbeat>,
    /// When this node cast a vote that is not saved yet: see [`Self::stop_timer_until_vote_is_saved`].
    unsaved_vote_since: Option<Instant>,
    /// How long the save of the latest vote took; before the first vote, that of the start. In microseconds,
    /// because a node must fit into the `SY_NODE_SIZE` of released C headers.
    save_micros: u32,
    /// Heartbeat intervals since this leader wrote its latest document.
    document_age: u32,
    /// The program has told this node not to campaign.
    paused: bool,
    /// See [`crate::Command::SetReluctant`].
    is_reluctant: bool,
    /// This reluctant node has let the others go first since the last leader: see [`Self::stand_back`].
    stood_back: bool,
    /// This node has put off its own campaign since the election timer was started: see [`Self::give_way`].
    gave_way: bool,
    /// How many rounds of pre-votes in a row got answers from less than a quorum: see [`Self::round_doublings`].
    rounds_without_quorum: u8,
    /// Nobody answered the latest of these rounds.
    is_isolated: bool,
    /// How many times this node has handed over to a peer that it prefers. The count starts again from zero when
    /// such a peer has led for long enough: see [`Self::prefer_better_leader`].
    unproven_transfers: u8,
    /// The peer that got the latest of these transfers.
    preferred_peer: Option<NodeId>,
    exclusive: Exclusive,
    reported: Reported,
    rng: Rng,
    stats: Stats,
    /// The format of the recording that this election replays: see [`Self::has_rules_of_release_0_1`].
    #[cfg(feature = "record")]
    #[serde(skip)]
    replayed_format: Option<u8>,
}

/// The role of a node, with the state that only this role has.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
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
    Leader {
        elected_at: Instant,
        /// The peer that was asked to take over. Voters may elect it at once, and the request may arrive late, so this
        /// leader has no lease for the rest of its term.
        successor: Option<NodeId>,
    },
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
    #[inline(never)] // With `Channels::new`, saves 328 bytes of stack on a Cortex-M0+.
    pub(crate) fn start(config: Config<PEERS_MAX>, state: PersistentState<PEERS_MAX, VALUE_MAX>, now: Instant) -> Self {
        const { assert!(PEERS_MAX < crate::MEMBERS_MAX, "PEERS_MAX must be less than MEMBERS_MAX") };
        let Config { settings, seed, has_exclusive_leases, .. } = config;
        let rng = Rng::new([seed, settings.id.0.into(), state.boot.0.into()]);
        let mut stats = Stats::new(now);
        if state.retired {
            stats.record(now, Reason::Retired);
        }
        let reported = Reported::new(state.document.version);
        let mut election = Self {
            settings,
            peers: Vec::new(),
            quorum: 0,
            committed: DocumentVersion::NONE,
            persistence: Persistence::new(state),
            role: RoleState::Follower,
            leader: None,
            now,
            election_timer: Timer::STOPPED,
            heartbeat_timer: Timer::STOPPED,
            quorum_timer: Timer::STOPPED,
            transfer_timer: Timer::STOPPED,
            restart_wait_until: Instant::MAX,
            last_heartbeat: None,
            unsaved_vote_since: None,
            save_micros: 0,
            document_age: 0,
            paused: false,
            is_reluctant: false,
            stood_back: false,
            gave_way: false,
            rounds_without_quorum: 0,
            is_isolated: false,
            unproven_transfers: 0,
            preferred_peer: None,
            exclusive: Exclusive { is_enabled: has_exclusive_leases, ..Exclusive::default() },
            reported,
            rng,
            stats,
            #[cfg(feature = "record")]
            replayed_format: None,
        };
        election.update_peers();
        election
    }

    /// Processes a message from the peer with this index.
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
        let timers = [self.election_timer, self.heartbeat_timer, self.quorum_timer, self.transfer_timer];
        timers.iter().fold(Instant::MAX, |next, timer| next.min(timer.deadline()))
    }

    #[cold] // Few polls find a timer due. See the measurement at `news`.
    fn expire_timers(&mut self) {
        let now = self.now;
        self.forget_earlier_promise();
        if self.quorum_timer.expire(now) {
            self.handle_quorum_timeout();
        }
        if self.transfer_timer.expire(now) {
            self.handle_transfer_timeout();
        }
        if self.election_timer.expire(now) {
            self.handle_election_timeout();
        }
        if self.heartbeat_timer.expire(now) {
            match self.role {
                RoleState::Leader { .. } => self.handle_heartbeat_interval(),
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
    ///
    /// The three messages below do not show that a new leader exists, so this node ignores their terms while it
    /// protects a leader. Otherwise a node that was cut off for a while could depose a healthy leader (thesis, section
    /// 4.2.3).
    fn accepts_term_of(&self, body: &Body) -> bool {
        match body {
            Body::RequestVote { released_term } => !self.protects_leader(*released_term),
            Body::RequestPreVote { .. } | Body::CompareDocuments => !self.protects_leader(None),
            _ => true,
        }
    }

    /// Enters the later term of a message.
    ///
    /// A leader with a lease that learns of a later term from a reply campaigns at once. The lease proves that nobody
    /// was elected in the later term: some node has only campaigned without success. If the leader stepped down and did
    /// nothing else, there would be no leader for an election timeout, because its followers still refuse every other
    /// candidate.
    ///
    /// A leader without a lease does not campaign. Its followers may already hear another leader, elected in the later
    /// term, and the two would depose each other in turn.
    fn adopt_term(&mut self, term: Term, from: NodeId, body: &Body) {
        let own_term = self.term();
        let had_lease = self.has_lease();
        self.enter_term(term, Reason::HigherTerm { from, term });
        if had_lease && body.is_reply() && self.may_campaign() {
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
        self.quorum_timer.stop();
        self.transfer_timer.stop();
        self.exclusive.transfer = None;
        self.exclusive.is_of_this_leadership = false;
        if !was_follower {
            self.restart_election_timer();
        }
        self.record(reason);
    }

    /// Returns whether this node refuses votes because there is probably a healthy leader: itself, one that it heard
    /// less than the shortest election timeout ago, or one that it may have forgotten in a restart (thesis, section
    /// 4.2.3).
    ///
    /// `released_term` is the term of a leader that has given up its leadership. This node no longer protects that
    /// leader, nor leaders of earlier terms. There is no such exception if it is `None`, during the restart wait, or
    /// while an exclusive lease lasts.
    fn protects_leader(&self, released_term: Option<Term>) -> bool {
        if self.bars_successor() {
            return true;
        }
        let protected_term = if matches!(self.role, RoleState::Leader { .. }) {
            self.term()
        } else if self.has_just_started() {
            return true;
        } else {
            let (is_bound, promise) = (self.keeps_earlier_promise(), self.settings.timing.election_timeout_min);
            match self.last_heartbeat {
                // An earlier run has followed no later leader than this one.
                Some(heartbeat) if is_bound || self.now - heartbeat.at < promise => heartbeat.term,
                _ => return is_bound,
            }
        };
        released_term < Some(protected_term)
    }

    /// Returns the time since a leader was heard; none if that did not happen since the start.
    fn leader_heard_ago(&self) -> Option<Duration> {
        match self.role {
            RoleState::Leader { .. } => Some(Duration::ZERO),
            _ if self.holds_lease() => Some(Duration::ZERO),
            _ => self.last_heartbeat.map(|heartbeat| self.now - heartbeat.at),
        }
    }

    fn restart_election_timer(&mut self) {
        let timeout = self.draw_election_timeout();
        self.start_election_timer(timeout);
    }

    fn start_election_timer(&mut self, timeout: Duration) {
        self.gave_way = false;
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

    fn may_campaign(&self) -> bool {
        self.document().own.kind == MemberKind::Voter
            && !self.paused
            && !self.persistence.state().retired
            && !self.has_just_started()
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

    /// Returns whether this election replays a recording of release 0.1, and must decide as that release did.
    const fn has_rules_of_release_0_1(&self) -> bool {
        self.replays_format_up_to(1)
    }

    #[cfg_attr(not(feature = "record"), expect(clippy::unused_self, unused_variables, reason = "nothing is replayed"))]
    const fn replays_format_up_to(&self, last: u8) -> bool {
        #[cfg(feature = "record")]
        return matches!(self.replayed_format, Some(format) if format <= last);
        #[cfg(not(feature = "record"))]
        false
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
            RoleState::Leader { .. } => Role::Leader,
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
