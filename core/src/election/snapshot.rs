//! A copy of everything that decides what an election does next, for model checkers.

use super::{Election, Exclusive, Leadership, LeaseKind, Peer, Preference, RoleState, Rounds, Turn};
use crate::{
    config::Member,
    document::DocumentVersion,
    time::{Duration, Instant},
    types::{NodeId, Term},
};

/// Everything that decides what an election does next, except its configuration and random numbers.
///
/// Two elections with equal snapshots, up to a shift of all times, behave alike.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[non_exhaustive]
pub struct FullSnapshot<const PEERS_MAX: usize> {
    /// Terms, votes, roles and timers.
    pub basic: Snapshot<PEERS_MAX>,
    /// How long the latest save of a vote took.
    pub save_time: Duration,
    /// Heartbeat intervals since this leader wrote its latest document.
    pub document_age: u32,
    /// The program has told the node to lead only if no other can.
    pub is_reluctant: bool,
    /// The reluctant node has let the others go first.
    pub stood_back: bool,
    /// When the held lease ends, and whether the node still has the leadership in which it began.
    pub held: (Instant, bool),
    /// When the inherited lease ends.
    pub inherited_until: Instant,
    /// The latest leader that the node has followed had plain leases.
    pub followed_plain: bool,
    /// A transfer waits for the end of these leases.
    pub has_waiting_transfer: bool,
    /// Its successor, if one was named.
    pub waiting_successor: Option<NodeId>,
    /// The program has been asked to release the lease.
    pub has_asked_for_release: bool,
    /// Heartbeat intervals since each peer last kept up with the documents; the maximum if it never did.
    pub lag: [u16; PEERS_MAX],
    /// Whether each peer has exclusive leases; none if it was not met.
    pub is_exclusive: [Option<bool>; PEERS_MAX],
    /// See [`crate::PersistentState::promise`].
    pub promise: Option<Duration>,
    /// Whether the election timer of each peer has ended since this node started. That matters only if the promise is
    /// unknown.
    pub has_timed_out: [bool; PEERS_MAX],
    /// Whether each peer is known to have room for the document. It counts only in a leader.
    pub has_room: [bool; PEERS_MAX],
}

/// The larger part of a [`FullSnapshot`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Snapshot<const PEERS_MAX: usize> {
    /// The latest term known.
    pub term: Term,
    /// The vote in that term.
    pub vote: Option<NodeId>,
    /// What the document says about this node.
    pub own: Member,
    /// The version of the document.
    pub document: DocumentVersion,
    /// The latest document on stable storage.
    pub saved_document: DocumentVersion,
    /// The latest document that this leader knows to be committed.
    pub committed: DocumentVersion,
    /// Whether term and vote are on stable storage.
    pub is_saved: bool,
    /// Whether the incarnations of all peers are, too.
    pub is_all_saved: bool,
    /// The role, with its votes.
    pub role: RoleSnapshot,
    /// The leader of the term.
    pub leader: Option<NodeId>,
    /// The program has told the node not to campaign.
    pub paused: bool,
    /// The node has put off its campaign in favour of another candidate.
    pub gave_way: bool,
    /// No votes and no campaign before this time.
    pub restart_wait_until: Instant,
    /// Time and term of the latest heartbeat that counted.
    pub last_heartbeat: Option<(Instant, Term)>,
    /// When the election timeout ends. Like the other timers, [`Instant::MAX`] if stopped.
    pub election_timer: Instant,
    /// When heartbeats or requests are repeated.
    pub heartbeat_timer: Instant,
    /// When a leader checks whether it hears a quorum.
    pub quorum_timer: Instant,
    /// When a leader gives up on its successor.
    pub transfer_timer: Instant,
    /// When the unsaved vote was cast.
    pub unsaved_vote_since: Option<Instant>,
    /// Rounds of pre-votes without answers from a quorum.
    pub rounds_without_quorum: u8,
    /// Nobody answered the latest of them.
    pub is_isolated: bool,
    /// Transfers to a peer of higher priority that have not proved to be good.
    pub unproven_transfers: u8,
    /// The peer that got the latest of these transfers.
    pub preferred_peer: Option<NodeId>,
    /// The peers, in the order of the configuration.
    pub peers: [Option<PeerSnapshot>; PEERS_MAX],
}

/// The role in a [`Snapshot`]. Sets of voters have a bit for each peer, in the order of the configuration, and bit 63
/// for the node itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[expect(missing_docs, reason = "the fields are described above and in the messages")]
pub enum RoleSnapshot {
    Follower,
    PreCandidate { round: Instant, granted: u64, answered: u64 },
    Candidate { released_term: Option<Term>, granted: u64, answered: u64 },
    Leader { elected_at: Instant, successor: Option<NodeId> },
}

/// A peer in a [`Snapshot`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct PeerSnapshot {
    /// The kinds of message that wait to be sent: a bit for each.
    pub pending: u16,
    /// The latest time on the peer's clock.
    pub timestamp: Option<Instant>,
    /// When the peer sent its latest heartbeat, on its clock.
    pub heartbeat_sent: Option<Instant>,
    /// The peer's latest round of pre-votes.
    pub round: Option<Instant>,
    /// The peer's term when it last asked for a vote.
    pub asked_term: Term,
    /// What the document says about the peer.
    pub member: Member,
    /// The document that the peer has saved.
    pub document: DocumentVersion,
    /// The peer has confirmed this leader's document.
    pub has_document: bool,
    /// The peer's latest heartbeat counted.
    pub heartbeat_counted: bool,
    /// When the latest heartbeat was sent that the peer has answered.
    pub answered_heartbeat_at: Instant,
    /// Until when the peer votes for nobody else.
    pub promised_until: Instant,
    /// Since when the peer answers, or leads, without a gap.
    pub healthy_since: Instant,
    /// The peer could take over.
    pub available: bool,
    /// The peer has got an extra heartbeat in this leadership.
    pub got_extra_heartbeat: bool,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns terms, votes, roles and timers.
    #[must_use]
    pub fn snapshot(&self) -> Snapshot<PEERS_MAX> {
        self.full_snapshot().basic
    }

    /// Returns everything that decides what the election does next. New fields do not compile until they are handled
    /// here.
    #[must_use]
    pub fn full_snapshot(&self) -> FullSnapshot<PEERS_MAX> {
        let Self {
            settings: _,
            peers,
            quorum: _,
            committed,
            persistence,
            role,
            leader,
            now: _,
            election_timer,
            heartbeat_timer,
            restart_wait_until,
            last_heartbeat,
            unsaved_vote_since,
            save_micros: _,
            paused,
            is_reluctant,
            turn: Turn { has_let_others_go_first, has_postponed_campaign },
            rounds: Rounds { without_quorum, is_isolated },
            // Only handshakes reveal a reset, and an election without datagrams has none.
            preference: Preference { unproven_transfers, peer: preferred_peer, resets: _ },
            exclusive:
                Exclusive { is_enabled: _, until, is_of_this_leadership, inherited_until, followed_plain, has_asked },
            reported: _,
            rng: _,
            stats: _,
        } = self;
        let Leadership { elected_at: _, successor: _, quorum_timer, document_age, waiting_transfer, transfer_timer } =
            self.leadership().copied().unwrap_or(Leadership::new(self.now));
        let basic = Snapshot {
            term: persistence.term(),
            vote: persistence.vote(),
            own: persistence.state().document.own,
            document: persistence.state().document.version,
            saved_document: persistence.saved_document(),
            committed: *committed,
            is_saved: persistence.saved().is_some(),
            is_all_saved: persistence.is_all_saved(),
            role: role.snapshot(),
            leader: *leader,
            paused: *paused,
            gave_way: *has_postponed_campaign,
            restart_wait_until: *restart_wait_until,
            last_heartbeat: last_heartbeat.map(|heartbeat| (heartbeat.at, heartbeat.term)),
            election_timer: election_timer.deadline(),
            heartbeat_timer: heartbeat_timer.deadline(),
            quorum_timer: quorum_timer.deadline(),
            transfer_timer: transfer_timer.deadline(),
            unsaved_vote_since: *unsaved_vote_since,
            rounds_without_quorum: *without_quorum,
            is_isolated: *is_isolated,
            unproven_transfers: *unproven_transfers,
            preferred_peer: *preferred_peer,
            peers: core::array::from_fn(|index| peers.get(index).map(Peer::snapshot)),
        };
        FullSnapshot {
            basic,
            save_time: self.save_time(),
            document_age,
            is_reluctant: *is_reluctant,
            stood_back: *has_let_others_go_first,
            held: (*until, *is_of_this_leadership),
            inherited_until: *inherited_until,
            followed_plain: *followed_plain,
            has_waiting_transfer: waiting_transfer.is_some(),
            waiting_successor: waiting_transfer.and_then(|transfer| transfer.to),
            has_asked_for_release: *has_asked,
            lag: core::array::from_fn(|index| peers.get(index).map_or(u16::MAX, |peer| peer.lag)),
            is_exclusive: core::array::from_fn(|index| {
                let kind = peers.get(index)?.lease_kind;
                (kind != LeaseKind::Unknown).then_some(kind == LeaseKind::Exclusive)
            }),
            promise: persistence.state().promise(),
            has_timed_out: core::array::from_fn(|index| peers.get(index).is_some_and(|peer| peer.has_timed_out)),
            has_room: core::array::from_fn(|index| peers.get(index).is_some_and(|peer| peer.has_room)),
        }
    }
}

impl RoleState {
    const fn snapshot(&self) -> RoleSnapshot {
        match *self {
            Self::Follower => RoleSnapshot::Follower,
            Self::PreCandidate { round, granted, answered } => {
                RoleSnapshot::PreCandidate { round, granted: granted.bits(), answered: answered.bits() }
            }
            Self::Candidate { released_term, granted, answered } => {
                RoleSnapshot::Candidate { released_term, granted: granted.bits(), answered: answered.bits() }
            }
            Self::Leader(Leadership { elected_at, successor, .. }) => RoleSnapshot::Leader { elected_at, successor },
        }
    }
}

impl Peer {
    const fn snapshot(&self) -> PeerSnapshot {
        let Self {
            member,
            pending,
            timestamp,
            heartbeat_sent,
            round,
            asked_term,
            document,
            has_document,
            heartbeat_counted,
            answered_heartbeat_at,
            promised_until,
            healthy_since,
            available,
            got_extra_heartbeat,
            lag: _,
            lease_kind: _,
            has_timed_out: _,
            has_room: _,
        } = *self;
        PeerSnapshot {
            member,
            pending,
            timestamp,
            heartbeat_sent,
            round,
            asked_term,
            document,
            has_document,
            heartbeat_counted,
            answered_heartbeat_at,
            promised_until,
            healthy_since,
            available,
            got_extra_heartbeat,
        }
    }
}
