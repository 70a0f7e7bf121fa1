//! The configuration for a state of release 0.0.

use crate::{
    config::{Config, Member, Settings, Timing, check_members, check_votes, digest},
    error::ConfigError,
    keys::KeyRing,
    types::{ClusterId, NodeId},
};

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
