//! Decides which states of a node are equal. Times are replaced by the number of steps from now, and fields are left
//! out that cannot matter.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use symphony_raft::{Duration, FullSnapshot, Instant, PeerSnapshot, RoleSnapshot, Snapshot};

use super::PEERS;

/// A step of a clock: exactly the shortest election timeout, so that what happened a step ago is no longer recent.
pub(super) const STEP: Duration = Duration::from_secs(1_700);

/// The first time that clocks show. Long before it, there is room for earlier times.
pub(super) const START: Instant = Instant::from_secs(1_700_000);

/// The longest time that matters, in steps. Everything older is equally old.
const AGE_MAX: i64 = 2;

/// The clock of a node.
#[derive(Clone, Copy)]
pub(super) struct StepClock {
    /// Steps since the start.
    pub(super) now: u64,
    /// See [`super::Bound::is_finer`].
    pub(super) is_finer: bool,
}

/// Returns a hash of everything that tells a node from others. A new field of [`Snapshot`] does not compile until it
/// is handled.
pub(super) fn hash(snapshot: &FullSnapshot<PEERS>, clock: StepClock) -> u64 {
    let FullSnapshot {
        basic,
        lag,
        // The others matter only with exclusive leases, reluctance or changes, which this model does not have.
        ..
    } = snapshot;
    let Snapshot {
        term,
        vote,
        // The members never change here.
        own: _,
        document: _,
        saved_document: _,
        committed: _,
        is_saved,
        is_all_saved,
        role,
        leader,
        paused,
        gave_way,
        restart_wait_until,
        last_heartbeat,
        election_timer,
        // Only repeats messages, and the network repeats them anyway.
        heartbeat_timer: _,
        quorum_timer,
        transfer_timer,
        // These three decide only how long the election timer runs.
        unsaved_vote_since,
        rounds_without_quorum: _,
        is_isolated: _,
        // These two matter only if priorities differ.
        unproven_transfers: _,
        preferred_peer: _,
        peers,
    } = basic;
    let hasher = &mut DefaultHasher::new();
    (term, vote, is_saved, is_all_saved, leader, paused, gave_way).hash(hasher);
    clock.until(*restart_wait_until).hash(hasher);
    // The term of a heartbeat matters as long as the node protects the leader.
    last_heartbeat.filter(|(at, _)| clock.steps(*at) >= 0).map(|(_, term)| term).hash(hasher);
    (clock.until(*quorum_timer), clock.until(*transfer_timer)).hash(hasher);
    // A node can wait until its election timer ends. So it matters only whether the timer runs, and whether it ends at
    // the next poll.
    (*election_timer == Instant::MAX, clock.steps(*election_timer) <= 0).hash(hasher);
    if clock.is_finer {
        (clock.until(*election_timer), unsaved_vote_since.is_some()).hash(hasher);
    }
    let (leads, may_transfer) = match role {
        RoleSnapshot::Follower => (false, false),
        // Replies that the network delivers are to this round or to none, and `answered` only avoids repetitions.
        RoleSnapshot::PreCandidate { round: _, granted, answered: _ } => {
            granted.hash(hasher);
            (false, false)
        }
        RoleSnapshot::Candidate { released_term, granted, answered: _ } => {
            (released_term, granted).hash(hasher);
            (false, false)
        }
        RoleSnapshot::Leader { elected_at: _, successor } => {
            successor.filter(|_| clock.is_finer).hash(hasher);
            (true, successor.is_none())
        }
    };
    (std::mem::discriminant(role), may_transfer).hash(hasher);
    for peer in peers.iter().flatten() {
        clock.hash_peer(peer, leads, may_transfer, hasher);
    }
    if may_transfer {
        // A smaller lag only keeps a peer fit for a transfer for longer.
        lag.map(|lag| lag < u16::MAX).hash(hasher);
    }
    hasher.finish()
}

impl StepClock {
    fn hash_peer(self, peer: &PeerSnapshot, leads: bool, may_transfer: bool, hasher: &mut DefaultHasher) {
        let PeerSnapshot {
            pending,
            member: _,
            document: _,
            has_document,
            heartbeat_counted,
            // Messages carry the same times of their senders' clocks, and any term.
            timestamp: _,
            heartbeat_sent: _,
            round: _,
            asked_term: _,
            answered_heartbeat_at,
            promised_until,
            // Matters only if priorities differ.
            healthy_since: _,
            available,
            got_extra_heartbeat: _,
        } = peer;
        if self.is_finer {
            (pending, heartbeat_counted).hash(hasher);
        }
        if leads {
            self.steps(*answered_heartbeat_at).hash(hasher);
        }
        if may_transfer {
            (self.until(*promised_until), available, has_document).hash(hasher);
        }
    }

    /// Returns the steps until a time that matters only as long as it is in the future.
    fn until(self, time: Instant) -> i64 {
        self.steps(time).max(0)
    }

    /// Returns the steps from now until `time`, rounded up; negative if it is past.
    fn steps(self, time: Instant) -> i64 {
        if time == Instant::MAX {
            return i64::MAX;
        }
        let since_start = i128::from(time.as_micros()) - i128::from(START.as_micros());
        let step = i128::from(STEP.as_micros());
        let steps = (since_start - 1).div_euclid(step) + 1 - i128::from(self.now);
        i64::try_from(steps).unwrap_or(i64::MAX).max(-AGE_MAX)
    }
}
