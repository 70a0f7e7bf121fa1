//! The configuration of a node.

use symphony_raft::{ClusterId, Duration, Key, KeyRing, Member, MemberKind, NodeId, Timing};

use crate::{
    Error,
    codes::sy_error::*,
    required,
    sizes::{Config, SY_MEMBERS_MAX, State},
};

/// The configuration of a node. Only `id`, `seed` and `salt` differ between the nodes that found a cluster.
#[repr(C)]
pub struct sy_config {
    /// The name of the cluster: any 16 bytes. Symphony's Linux nodes use the first half of the SHA-256 of `node.cluster`.
    pub cluster: [u8; 16],
    /// The id of this node.
    pub id: u16,
    /// The number of entries in `members`.
    pub member_count: u16,
    /// All members, including this node. The first election needs all that have a vote. The list counts only at the
    /// very first start: later, use sy_change().
    pub members: [sy_member; SY_MEMBERS_MAX],
    /// Set this if the node joins a running cluster. It can have the same `members` as the others, and the leader must
    /// add it with sy_change().
    pub joins: bool,
    /// The keys.
    pub keys: sy_keys,
    /// The timing, for example SY_TIMING_LOCAL.
    pub timing: sy_timing,
    /// A random number, new at every start. It is not a secret.
    pub seed: u64,
    /// Another random number. It is used only at the very first start, and tells this device from others with its id.
    pub salt: u64,
}

/// Further settings, for sy_start_with(). All zeros give the behaviour of sy_start().
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct sy_options {
    /// SY_EXCLUSIVE_LEASES, SY_ANY_TIMING, both, or 0.
    pub flags: u32,
    /// For a node that joins: the `origin` in the sy_document of the cluster, or 0 for any. Set it after a recovery, so
    /// that the node cannot join the old cluster.
    pub expected_origin: u32,
}

/// A flag of sy_options: a lease stays exclusive until it ends or your program releases it, whatever commands the node gets.
///
/// Begin your work at SY_EVENT_LEASE_ACQUIRED. At SY_EVENT_RELEASE_REQUESTED, stop it, and then call sy_release_lease().
/// Keep polling meanwhile, because heartbeats renew the lease. The work must have stopped when sy_held_lease_us() reaches
/// 0. While a voter lacks this flag, a new leader's lease begins one election timeout late.
pub const SY_EXCLUSIVE_LEASES: u32 = 1;

/// A flag of sy_options: accept a timing that looks like milliseconds. That is one whose shortest election timeout is
/// below 20 ms, or is at least 1,000 heartbeat intervals.
pub const SY_ANY_TIMING: u32 = 4;

/// A member of the cluster.
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct sy_member {
    /// Its id, unique in the cluster. Count from 1: an entry of zeros at the end of a list is taken for a wrong count.
    pub id: u16,
    /// An sy_member_kind, such as SY_VOTER.
    pub kind: u8,
    /// A leader hands over to a healthy voter with a higher priority.
    pub priority: u8,
}

/// What a member does in elections.
#[repr(C)]
pub enum sy_member_kind {
    /// Votes, and may lead.
    SY_VOTER = 0,
    /// Votes, and never leads: the third member that a pair needs.
    SY_WITNESS = 1,
    /// Learns who leads, and never votes.
    SY_OBSERVER = 2,
    /// Becomes a voter when it has the list of members. Only the library sets this.
    SY_JOINING_VOTER = 3,
    /// Becomes a witness when it has the list of members. Only the library sets this.
    SY_JOINING_WITNESS = 4,
    /// Is not a member. Pass this to sy_change() to remove one.
    SY_NON_MEMBER = 5,
}

/// A secret that all members share.
#[repr(C)]
pub struct sy_key {
    /// The number by which datagrams refer to it.
    pub id: u8,
    /// Bytes from a cryptographic random number generator. Never use a passphrase.
    pub secret: [u8; 32],
}

/// The keys of a node.
#[repr(C)]
pub struct sy_keys {
    /// The key to encrypt with, and to accept.
    pub send: sy_key,
    /// A second key to accept: see sy_set_keys(). All zeros if there is none.
    pub accept: sy_key,
}

/// The timing of elections. docs/firmware.md has values for Ethernet, Wi-Fi, Thread and CAN.
#[repr(C)]
pub struct sy_timing {
    /// The time between two heartbeats of a leader.
    pub heartbeat_us: u64,
    /// The shortest wait for a heartbeat before an election: at least twice `heartbeat_us`.
    pub election_timeout_min_us: u64,
    /// The longest such wait. Twice the shortest is a good choice.
    pub election_timeout_max_us: u64,
    /// How much faster or slower than true time any member's clock may run. Leases depend on it. Use 1 for crystals.
    pub clock_drift_max_percent: u8,
}

impl sy_config {
    pub(crate) fn check(&self, options: sy_options, state: &State) -> Result<Config, Error> {
        let listed = self.members.get(..self.member_count.into()).ok_or(SY_ERROR_CONFIG_PEERS_MAX_TOO_SMALL)?;
        let mut members = [Member::voter(0); SY_MEMBERS_MAX];
        for (member, listed) in members.iter_mut().zip(listed) {
            *member = listed.check()?;
        }
        let members = required(members.get(..listed.len()))?;
        // A cluster that already runs with a member 0 keeps working.
        let knows_id_0 = self.id == 0 || state.peers().iter().any(|peer| peer.id.0 == 0 && peer.incarnation.boot.0 > 0);
        if members.last() == Some(&Member::voter(0)) && !knows_id_0 {
            return Err(SY_ERROR_MEMBER_UNSET.into());
        }
        let timing = Timing {
            heartbeat_interval: Duration::from_micros(self.timing.heartbeat_us),
            election_timeout_min: Duration::from_micros(self.timing.election_timeout_min_us),
            election_timeout_max: Duration::from_micros(self.timing.election_timeout_max_us),
            clock_drift_max_percent: self.timing.clock_drift_max_percent,
        };
        let build = if self.joins { Config::join } else { Config::new };
        let config = build(ClusterId(self.cluster), NodeId(self.id), members, timing, self.keys.check()?, self.seed)?;
        if options.flags & SY_ANY_TIMING == 0 && self.timing.seems_to_be_in_milliseconds() {
            return Err(SY_ERROR_TIMING_UNIT.into());
        }
        options.apply(config)
    }
}

impl sy_timing {
    /// Finds a timing that is all in milliseconds, and one with only its heartbeat interval in them.
    const fn seems_to_be_in_milliseconds(&self) -> bool {
        self.election_timeout_min_us < 20_000 || self.heartbeat_us.saturating_mul(1000) <= self.election_timeout_min_us
    }
}

impl sy_options {
    fn apply(self, config: Config) -> Result<Config, Error> {
        let config = config.expecting_origin(self.expected_origin);
        match self.flags & !SY_ANY_TIMING {
            0 => Ok(config),
            SY_EXCLUSIVE_LEASES => Ok(config.with_exclusive_leases()),
            _ => Err(SY_ERROR_ARGUMENT.into()),
        }
    }
}

impl sy_member {
    pub(crate) fn check(self) -> Result<Member, Error> {
        let mut kinds = [MemberKind::Voter, MemberKind::Witness, MemberKind::Observer].into_iter();
        let kind = required(kinds.find(|kind| sy_member_kind::from(*kind) as u8 == self.kind))?;
        Ok(Member { id: NodeId(self.id), kind, priority: self.priority })
    }
}

impl From<Member> for sy_member {
    fn from(Member { id, kind, priority }: Member) -> Self {
        Self { id: id.0, kind: sy_member_kind::from(kind) as u8, priority }
    }
}

impl From<MemberKind> for sy_member_kind {
    fn from(kind: MemberKind) -> Self {
        match kind {
            MemberKind::Voter => Self::SY_VOTER,
            MemberKind::Witness => Self::SY_WITNESS,
            MemberKind::Observer => Self::SY_OBSERVER,
            MemberKind::JoiningVoter => Self::SY_JOINING_VOTER,
            MemberKind::JoiningWitness => Self::SY_JOINING_WITNESS,
            MemberKind::NonMember => Self::SY_NON_MEMBER,
        }
    }
}

impl sy_keys {
    pub(crate) fn check(&self) -> Result<KeyRing, Error> {
        if [&self.send, &self.accept].iter().any(|key| key.secret == [0xff; 32]) {
            return Err(SY_ERROR_KEY_ERASED.into());
        }
        let key = |key: &sy_key| (key.secret != [0; 32]).then(|| Key::new(key.id, key.secret));
        match (key(&self.send), key(&self.accept)) {
            (Some(send), None) => Ok(KeyRing::new(send)),
            (Some(send), Some(accept)) if send.id() != accept.id() => Ok(KeyRing::new(send).also_accepting(accept)),
            _ => Err(SY_ERROR_KEYS.into()),
        }
    }
}
