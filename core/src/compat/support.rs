//! What the deprecated crate `symphony-core` and the migration of state files need beyond the interface of this crate.
//! The hidden functions are no interface for other programs.

use crate::{
    config::{Config, Member, Settings, Timing, check_members, check_votes, digest},
    error::ConfigError,
    keys::{Key, KeyRing},
    node::Node,
    state::{KnownPeer, PersistentState},
    time::{Duration, Instant},
    types::{Boot, ClusterId, NodeId, Term},
};

impl KeyRing {
    /// Returns the key ring with `key` as the second key to accept.
    #[deprecated(since = "0.2.0", note = "use `KeyRing::also_accepting`")]
    #[must_use]
    pub fn also_receiving(self, key: Key) -> Self {
        self.also_accepting(key)
    }
}

impl<const PEERS_MAX: usize> Config<PEERS_MAX> {
    /// Checks a configuration as release 0.0 did. Unlike [`Self::new`], it accepts a narrow range of election timeouts
    /// and more witnesses than voters. Neither endangers an election.
    #[doc(hidden)]
    pub fn of_release_0_0(
        cluster: ClusterId,
        id: NodeId,
        members: &[Member],
        timing: Timing,
        keys: KeyRing,
        seed: u64,
    ) -> Result<Self, ConfigError> {
        match timing.check() {
            Err(ConfigError::TimeoutRangeTooNarrow) => {
                Timing { clock_drift_max_percent: timing.clock_drift_max_percent, ..Timing::LOCAL }.check()?;
            }
            other => other?,
        }
        match check_members(members, members.len().saturating_sub(1), PEERS_MAX) {
            Err(ConfigError::PeersMaxTooSmall { .. }) => return Err(ConfigError::TooManyMembers),
            other => other?,
        }
        let own = *members.iter().find(|member| member.id == id).ok_or(ConfigError::OwnIdMissing)?;
        if check_votes(members) == Err(ConfigError::NoVoter) {
            return Err(ConfigError::NoVoter);
        }
        Ok(Self::build(own, members, digest(members), Settings { id, timing, cluster, keys }, seed))
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> PersistentState<PEERS_MAX, VALUE_MAX> {
    /// Returns the state of a node that has never run.
    #[deprecated(since = "0.2.0", note = "use `PersistentState::with_value`")]
    #[must_use]
    pub const fn provision(random: [u8; 8]) -> Self {
        Self::with_value(random)
    }

    /// Returns a state without a document. Peers beyond `PEERS_MAX` are left out.
    #[doc(hidden)]
    #[must_use]
    pub fn of_release_0_0(
        salt: [u8; 8],
        boot: Boot,
        term: Term,
        vote: Option<NodeId>,
        retired: bool,
        peers: impl Iterator<Item = KnownPeer>,
    ) -> Self {
        Self { boot, term, vote, retired, peers: peers.take(PEERS_MAX).collect(), ..Self::with_value(salt) }
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Node<PEERS_MAX, VALUE_MAX> {
    /// Does what [`Self::poll`] does, but builds no datagram and drops events and requests to save. Returns the time
    /// until the election's next timer.
    #[doc(hidden)]
    pub fn poll_timers(&mut self, now: Instant) -> Duration {
        self.handle_timers(now);
        while self.poll_event().is_some() {}
        self.election.poll_save();
        self.election.wait(Instant::MAX)
    }
}
