//! The capacity of a node on a board.

use symphony_raft::{Node, PersistentState, SupervisedNode};

/// The largest cluster that a board can be a member of.
pub const MEMBERS_MAX: usize = 8;

/// The largest number of peers.
pub const PEERS_MAX: usize = MEMBERS_MAX - 1;

/// The room for the value that the members share, in bytes: the same as on Linux, where it holds the members'
/// addresses.
pub const VALUE_MAX: usize = 384;

/// The longest datagram.
pub(crate) const DATAGRAM_SIZE: usize = Node::<PEERS_MAX, VALUE_MAX>::BUFFER_SIZE_MIN;

/// A board's node.
pub(crate) type Supervised = SupervisedNode<PEERS_MAX, VALUE_MAX>;

/// The persistent state of a board's node.
pub(crate) type State = PersistentState<PEERS_MAX, VALUE_MAX>;
