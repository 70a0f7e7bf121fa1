//! Codes for the end of a leadership.

/// Why a leadership ended, as its leader knows it. Later versions may add codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "http", derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema))]
#[cfg_attr(feature = "http", serde(rename_all = "snake_case"))]
#[cfg_attr(feature = "http", schemars(transform = symphony_model::schema::open_enum))]
#[non_exhaustive]
pub enum EndCode {
    /// An operator stopped the node.
    Stopped,
    /// An operator paused the node.
    Paused,
    /// An operator asked the node to hand over.
    Switchover,
    /// The node could not write to its disk.
    DiskFailed,
    /// The node no longer served requests.
    Unresponsive,
    /// The node's program told it not to lead.
    ProgramRequest,
    /// The program that runs on the leader failed.
    ProgramFailed,
    /// Another member has a higher priority.
    Priority,
    /// The node is no longer a voter.
    NotVoter,
    /// The node was frozen or overloaded for longer than its lease.
    Frozen,
    /// The node lost contact with a quorum.
    QuorumLost,
    /// The node learned of a later term.
    LaterTerm,
    /// The node was unhealthy: for example, its check failed.
    Unhealthy,
    /// The node could not have the floating addresses.
    AddressFailed,
    /// Another reason, or a code of a later version.
    // Serde needs it last.
    #[cfg_attr(feature = "http", serde(other))]
    Other,
}
