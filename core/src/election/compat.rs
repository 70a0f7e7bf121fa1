//! The elections of earlier releases, as their recordings have them.
//!
//! A replay must decide as the recorded node did, so such an election also keeps the rules of its release: see
//! [`Election::has_rules_of_release_0_1`].

use heapless::Vec;
use serde::{Deserialize, Serialize};

use super::{Election, Exclusive, LastHeartbeat, Peer, Reported, RoleState};
use crate::{
    config::{Member, Settings},
    document::DocumentVersion,
    persistence::Persistence,
    promise::Promise,
    rng::Rng,
    stats::Stats,
    time::{Instant, Timer},
    types::{NodeId, Term},
};

/// What follows an [`Election`] in a recording of format 4. Its own encoding is that of format 2.
#[derive(Serialize, Deserialize)]
pub(crate) struct Supplement<const PEERS_MAX: usize> {
    of_format_3: SupplementOfFormat3<PEERS_MAX>,
    has_room: Vec<bool, PEERS_MAX>,
}

/// What follows an [`Election`] in a recording of format 3.
#[derive(Serialize, Deserialize)]
pub(crate) struct SupplementOfFormat3<const PEERS_MAX: usize> {
    promise: u32,
    has_timed_out: Vec<bool, PEERS_MAX>,
}

/// An [`Election`] in a recording of format 1.
#[derive(Deserialize)]
pub(crate) struct ElectionOfFormat1<const PEERS_MAX: usize, const VALUE_MAX: usize> {
    settings: Settings,
    peers: Vec<PeerOfFormat1, PEERS_MAX>,
    quorum: u32,
    committed: DocumentVersion,
    persistence: Persistence<PEERS_MAX, VALUE_MAX>,
    role: RoleState,
    leader: Option<NodeId>,
    now: Instant,
    timers: [Timer; 4],
    restart_wait_until: Instant,
    last_heartbeat: Option<LastHeartbeat>,
    unsaved_vote_since: Option<Instant>,
    paused: bool,
    gave_way: bool,
    rounds_without_quorum: u8,
    is_isolated: bool,
    unproven_transfers: u8,
    preferred_peer: Option<NodeId>,
    reported: Reported,
    rng: Rng,
    stats: Stats,
}

#[derive(Deserialize)]
struct PeerOfFormat1 {
    member: Member,
    pending: u16,
    timestamp: Option<Instant>,
    heartbeat_sent: Option<Instant>,
    round: Option<Instant>,
    asked_term: Term,
    document: DocumentVersion,
    has_document: bool,
    heartbeat_counted: bool,
    answered_heartbeat_at: Instant,
    promised_until: Instant,
    healthy_since: Instant,
    available: bool,
    got_extra_heartbeat: bool,
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> From<ElectionOfFormat1<PEERS_MAX, VALUE_MAX>>
    for Election<PEERS_MAX, VALUE_MAX>
{
    fn from(old: ElectionOfFormat1<PEERS_MAX, VALUE_MAX>) -> Self {
        let [election_timer, heartbeat_timer, quorum_timer, transfer_timer] = old.timers;
        Self {
            settings: old.settings,
            peers: old.peers.into_iter().map(Peer::from).collect(),
            quorum: old.quorum,
            committed: old.committed,
            persistence: old.persistence,
            role: old.role,
            leader: old.leader,
            now: old.now,
            election_timer,
            heartbeat_timer,
            quorum_timer,
            transfer_timer,
            restart_wait_until: old.restart_wait_until,
            last_heartbeat: old.last_heartbeat,
            unsaved_vote_since: old.unsaved_vote_since,
            save_micros: 0,
            document_age: 0,
            paused: old.paused,
            is_reluctant: false,
            stood_back: false,
            gave_way: old.gave_way,
            rounds_without_quorum: old.rounds_without_quorum,
            is_isolated: old.is_isolated,
            unproven_transfers: old.unproven_transfers,
            preferred_peer: old.preferred_peer,
            exclusive: Exclusive::default(),
            reported: old.reported,
            rng: old.rng,
            stats: old.stats,
            replayed_format: Some(1),
        }
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Election<PEERS_MAX, VALUE_MAX> {
    /// Returns the election with the rules of release 0.2, whose recordings have format 2.
    pub(crate) fn of_format_2(self) -> Self {
        Self { replayed_format: Some(2), ..self }
    }

    /// Returns the election with the rules of release 0.2.1, whose recordings have format 3.
    pub(crate) fn of_format_3(self, of_format_3: SupplementOfFormat3<PEERS_MAX>) -> Self {
        let supplement = Supplement { of_format_3, has_room: Vec::new() };
        Self { replayed_format: Some(3), ..self.with_supplement(supplement) }
    }

    pub(crate) fn supplement(&self) -> Supplement<PEERS_MAX> {
        let has_timed_out = self.peers.iter().map(|peer| peer.has_timed_out).collect();
        let has_room = self.peers.iter().map(|peer| peer.has_room).collect();
        Supplement { of_format_3: SupplementOfFormat3 { promise: self.state().promise.0, has_timed_out }, has_room }
    }

    pub(crate) fn with_supplement(mut self, Supplement { of_format_3, has_room }: Supplement<PEERS_MAX>) -> Self {
        self.persistence.restore_promise(Promise(of_format_3.promise));
        for (peer, has_timed_out) in self.peers.iter_mut().zip(of_format_3.has_timed_out) {
            peer.has_timed_out = has_timed_out;
        }
        for (peer, has_room) in self.peers.iter_mut().zip(has_room) {
            peer.has_room = has_room;
        }
        self
    }
}

impl From<PeerOfFormat1> for Peer {
    fn from(old: PeerOfFormat1) -> Self {
        Self {
            pending: old.pending,
            timestamp: old.timestamp,
            heartbeat_sent: old.heartbeat_sent,
            round: old.round,
            asked_term: old.asked_term,
            document: old.document,
            has_document: old.has_document,
            heartbeat_counted: old.heartbeat_counted,
            answered_heartbeat_at: old.answered_heartbeat_at,
            promised_until: old.promised_until,
            healthy_since: old.healthy_since,
            available: old.available,
            got_extra_heartbeat: old.got_extra_heartbeat,
            ..Self::new(old.member, Instant::MIN)
        }
    }
}
