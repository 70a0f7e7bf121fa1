//! The limits of the protocol.

/// The largest cluster.
pub const MEMBERS_MAX: usize = 64;

/// No datagram is longer. It fits into every network's packets.
pub const DATAGRAM_SIZE_MAX: usize = 1200;
