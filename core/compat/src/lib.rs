//! The interface of Symphony's release 0.0, over [`symphony_raft::Node`]. New programs use `symphony-raft`.
//!
//! Like that crate, this one is `no_std`, never allocates, and has the features `defmt` and `ascon`. Types that did not
//! change are the same in both crates. [`Config`], [`Member`], [`Timing`] and [`Saved`] convert with `into`.
//!
//! # Beside other nodes
//!
//! An [`Endpoint`] sends today's datagrams. It forms a cluster with `Node`s and `symphony` programs that began with the
//! same members, kinds and priorities. It cannot talk to a program that was built with release 0.0.
//!
//! [`Saved`] has no room for a list of members, so an endpoint takes the list from its [`Config`] at every start. It
//! could not remember a change of the members or of the shared value, so it accepts and confirms none. A change
//! therefore needs a majority without the endpoints. After a change, they still vote for the first members and follow
//! them, but nodes that have the change do not vote for an endpoint. Move to `Node` before you change a cluster.
//!
//! # Example
//!
//! Three nodes in one program, with a perfect network and perfect storage:
//!
//! ```
//! # #![allow(deprecated)]
//! use symphony_core::{
//!     ClusterId, Config, DATAGRAM_SIZE_MAX, Endpoint, Instant, Key, KeyRing, Member, NodeId, Saved, Timing,
//! };
//!
//! let members = [Member::voter(1), Member::voter(2), Member::witness(3)];
//! let mut now = Instant::from_secs(1);
//! let mut nodes = [1, 2, 3].map(|id| {
//!     let (cluster, keys) = (ClusterId(*b"an example, 16 b"), KeyRing::new(Key::new(1, [7; 32])));
//!     let config = Config::<2>::new(cluster, NodeId(id), &members, Timing::LOCAL, keys, 42);
//!     // On its very first start a node is provisioned with random bytes; later it starts with what it saved last.
//!     Endpoint::new(config.expect("these members make a cluster"), Saved::provision([id as u8; 8]), now)
//! });
//!
//! while nodes.iter().any(|node| node.leader().is_none()) {
//!     now = nodes.iter().map(|node| node.next_deadline()).min().map_or(now, |deadline| now.max(deadline));
//!     for sender in 0..nodes.len() {
//!         nodes[sender].handle_timeout(now);
//!         if let Some(saved) = nodes[sender].poll_persist() {
//!             // Here the record goes to flash or disk. Nothing is sent before the next line.
//!             nodes[sender].handle_persisted(now, &saved);
//!         }
//!         let mut buffer = [0; DATAGRAM_SIZE_MAX];
//!         while let Some(transmit) = nodes[sender].poll_transmit(now, &mut buffer) {
//!             let receiver = usize::from(transmit.to.0 - 1);
//!             // Refused until the two have met, and if it was not a member who sent it.
//!             let _ = nodes[receiver].handle_datagram(now, &mut buffer[..transmit.len]);
//!         }
//!         while let Some(event) = nodes[sender].poll_event(now) {
//!             println!("node {}: {event:?}", sender + 1);
//!         }
//!     }
//! }
//! let leader = nodes[0].leader();
//! assert!(nodes.iter().all(|node| node.leader() == leader));
//! assert_ne!(leader, Some(NodeId(3)), "a witness votes and never leads");
//! ```

#![no_std]
#![forbid(unsafe_code)]
#![deprecated(
    since = "0.2.0",
    note = "use the crate `symphony-raft`: `Node` replaces `Endpoint`, `PersistentState` replaces `Saved`, and \
            `MemberKind` replaces `Suffrage`"
)]
#![allow(deprecated, reason = "the crate uses its own items")]

mod config;
mod endpoint;
mod events;
mod message;
mod saved;
pub mod secure;
mod stats;
mod time;

pub use embassy_time::{Duration, Instant};
pub use symphony_raft::{
    Alarm, ClusterId, Command, CommandError, ConfigError, DatagramError, Event, Key, KeyRing, MEMBERS_MAX, NodeId,
    Retirement, Role, Term,
};

pub use config::{Config, Member, Suffrage, Timing};
pub use endpoint::{DATAGRAM_SIZE_MAX, Endpoint, PeerView, Transmit};
pub use message::{Body, Message, Stamp, Verdict};
pub use saved::{Boot, Incarnation, KnownPeer, Saved, Session};
pub use stats::{Reason, Stats};
