//! The faults and attacks that a plan chooses from.

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Two groups do not hear each other.
    Partition,
    /// Some links work in one direction only.
    OneWayCuts,
    /// Two nodes do not hear each other, as when a switch fails in part.
    PairCut,
    /// The leader hears nobody, or nobody hears it, or both.
    LeaderCut,
    /// Only the links to and from one node work.
    Hub,
    /// The nodes form a line, and each hears only its neighbours.
    Chain,
    /// Some links hold back all datagrams, and deliver them later.
    Hold,
    /// A program is paused for up to 10 election timeouts.
    Pause,
    /// The leader's program is paused for up to 10 election timeouts.
    LeaderPause,
    /// A program crashes, and starts again at once or later.
    Crash,
    /// The leader's program crashes, and starts again at once or later.
    LeaderCrash,
    /// All programs crash, and start again at once or later.
    Blackout,
    /// A disk is lost, so its node never starts again.
    DiskLoss,
    /// Every save on a disk fails until it is repaired. The node keeps running.
    DiskDeath,
    /// A program restarts with the timing of a slower or a faster node.
    OtherSettings,
    /// A clock jumps, falls back or stops for up to 10 election timeouts.
    ClockJump,
    /// A random node gets a command.
    Command,
    /// The leader gets a command.
    LeaderCommand,
    /// The quality of all links changes.
    Quality,
}

impl Fault {
    /// All faults.
    pub const ALL: [Self; 19] = [
        Self::Partition,
        Self::OneWayCuts,
        Self::PairCut,
        Self::LeaderCut,
        Self::Hub,
        Self::Chain,
        Self::Hold,
        Self::Pause,
        Self::LeaderPause,
        Self::Crash,
        Self::LeaderCrash,
        Self::Blackout,
        Self::DiskLoss,
        Self::DiskDeath,
        Self::OtherSettings,
        Self::ClockJump,
        Self::Command,
        Self::LeaderCommand,
        Self::Quality,
    ];
}

/// An attack with a datagram that the attacker has intercepted or recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trick {
    /// Replaces everything behind the header.
    Forge,
    /// Changes some bits.
    Damage,
    /// Sends it again, soon or late.
    Replay,
    /// Delivers one that was lost, soon or late.
    Delay,
    /// Sends it back to its sender, unchanged or with the addresses exchanged.
    Reflect,
    /// Sends it to another node, unchanged or with the new address.
    Redirect,
    /// Gives it a much higher counter.
    RaiseCounter,
    /// Copies the sessions or the header of another datagram into it.
    Splice,
    /// Makes it longer than any datagram, like a program that passes its whole receive buffer to the node.
    Lengthen,
    /// Repeats and forges many handshake requests at once.
    FloodWithRequests,
    /// Replaces it by one from a member of another cluster with the same key.
    OtherCluster,
    /// Holds datagrams back while faults are injected, and releases them one by one.
    HoldAndRelease,
    /// Drops all datagrams of one kind while faults are injected.
    DropKind,
    /// Sends the first handshake requests of one node again in every heartbeat interval. After a restart of that node,
    /// they make its peers look for yet another incarnation.
    RepeatFirstRequests,
}

impl Trick {
    /// All tricks.
    pub const ALL: [Self; 14] = [
        Self::Forge,
        Self::Damage,
        Self::Replay,
        Self::Delay,
        Self::Reflect,
        Self::Redirect,
        Self::RaiseCounter,
        Self::Splice,
        Self::Lengthen,
        Self::FloodWithRequests,
        Self::OtherCluster,
        Self::HoldAndRelease,
        Self::DropKind,
        Self::RepeatFirstRequests,
    ];
}
