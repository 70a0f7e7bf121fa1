//! Leader election for a small group of machines, from Linux servers to microcontrollers.
//!
//! This is the election of the Raft protocol, without a replicated log. At any time at most one node is certain to be
//! the leader. Nodes exchange authenticated datagrams. The library has no sockets, clock, threads or allocation of its
//! own, and no input makes it panic.
//!
//! # A node
//!
//! The program brings a socket, a clock, and a place to keep about a hundred bytes:
//!
//! ```no_run
//! use symphony_raft::{Config, DATAGRAM_SIZE_MAX, Event, Instant, Node, NodeId, Output, PersistentState};
//! # struct Flash; impl Flash { fn write(&mut self, _: &PersistentState<2>) -> Result<(), ()> { Ok(()) } }
//! # struct Udp;
//! # impl Udp {
//! #     fn send(&mut self, _: NodeId, _: &[u8]) {}
//! #     fn receive<'a>(&mut self, _: &'a mut [u8], _: symphony_raft::Duration) -> Option<&'a mut [u8]> { None }
//! # }
//! # fn now() -> Instant { Instant::from_secs(1) }
//! # fn on_event(_: Event) {}
//! # fn run(config: Config<2>, state: PersistentState<2>, mut flash: Flash, mut udp: Udp) {
//! let mut node = Node::new(config, state, now());
//! let mut buffer = [0; DATAGRAM_SIZE_MAX];
//! loop {
//!     match node.poll(now(), &mut buffer) {
//!         Output::Save(state) => {
//!             if flash.write(&state).is_ok() {
//!                 node.handle_saved(now(), &state);
//!             }
//!         }
//!         Output::Send { to, datagram } => udp.send(to, datagram),
//!         Output::Event(event) => on_event(event),
//!         Output::Wait(time) => {
//!             if let Some(datagram) = udp.receive(&mut buffer, time) {
//!                 let _ = node.handle_datagram(now(), datagram);
//!             }
//!         }
//!     }
//! }
//! # }
//! ```
//!
//! `examples/udp.rs` is a complete program with three nodes, and `examples/memory.rs` runs a cluster without a network.
//!
//! # Before you write this loop
//!
//! **A datagram to a dead member must not hold back those to the others.** On a UDP socket of embassy-net or smoltcp it
//! does: 60 s after a member has lost its power, its ARP entry expires, the socket blocks, and the cluster loses its
//! leader. Drop a datagram instead of waiting, and test with a member that stays off for ten minutes.
//!
//! Two drivers have the loop, the storage and `try_while_leading`, which runs your work while the node has the lease:
//! `symphony_node_mcu::driver` for your own embassy stack, and `symphony-adapters` for tokio. The repository's
//! `docs/own-firmware.md` and `docs/library.md` show them.
//!
//! # What to bring
//!
//! | | |
//! |---|---|
//! | datagrams | up to [`Node::BUFFER_SIZE_MIN`] bytes, from and to every member. They may get lost, arrive twice or late, or be forged. |
//! | a clock | monotonic, also while the machine sleeps, as [`Instant`]s in microseconds. The feature `embassy-time` converts from and to its types. |
//! | storage | for a [`PersistentState`] of at most [`PersistentState::SIZE_MAX`] bytes. It is written at starts, at elections, and when a peer has restarted. |
//! | randomness | a secret key that all members share, 8 bytes when a node is set up, and a seed for each start |
//!
//! A program that acts as leader should do so only while [`Node::lease`] returns a time. [`Node::term`] is a fencing
//! token: store it with what you write, and refuse writes of earlier terms.
//!
//! Work that cannot be fenced, such as driving a motor, needs time to stop before another node begins. Use
//! [`Config::with_exclusive_leases`] for it.
//!
//! # Storing the state
//!
//! Store the bytes of [`PersistentState::encode`], which have a checksum, and read them with
//! [`PersistentState::decode`]. With serde, for example with postcard, store a [`StoredState`].
//!
//! **Do not serialize a bare [`PersistentState`].** That form lacks the time for which the node has promised not to
//! vote. If the node restarts with shorter timeouts, it can then help to elect a second leader during the lease of the
//! first.
//!
//! # On a microcontroller
//!
//! Any target with 64-bit integers will do, down to Cortex-M0. The size of a [`Node`] grows with `PEERS_MAX`, the
//! number of members minus one. Add a buffer of [`Node::BUFFER_SIZE_MIN`] bytes, and at most 2 KiB of stack. The
//! measured sizes are in `docs/performance.md` in the repository.
//!
//! # Members and a shared value
//!
//! [`Node::change`] adds and removes members while the cluster runs, and replaces one small value that all members
//! share, such as a set-point or an address. A new leader has the value of its predecessor. The room for the value is
//! `VALUE_MAX` bytes, the second parameter of [`Node`] and [`PersistentState`], and must be the same on all members. By
//! default there is none.
//!
//! If members will change, give all nodes room for the largest cluster. A node that has missed changes learns them from
//! a member that it does not know yet, so send datagrams for such a member to the address that its own came from: see
//! [`Node::receive`].
//! [`PersistentState::recover`] rescues a cluster that has lost its majority permanently.
//!
//! # Features
//!
//! None is on by default.
//!
//! - `embassy-time` converts [`Instant`] and [`Duration`] from and to the types of that crate.
//! - `defmt` formats all public types, without the secrets of keys, and logs every change of role at the level `debug`.
//! - `ascon` replaces the cipher by Ascon-AEAD128, for processors without a constant-time multiplication. All members
//!   need the same cipher.
//! - `record` lets a node record its inputs, and replays them. It needs an allocator.
//! - `messages` gives access to the election without datagrams, for tests.
//!
//! # Modules
//!
//! - `node`, `event`, `alarm`, `error`: `Node`, the public interface; its events, alarms and errors.
//! - `election`: follower, candidate, leader; transfer of leadership; what each peer is owed.
//! - `election::succession`, `election::exclusive`: the order in which followers campaign; leases that a hand-over
//!   waits for.
//! - `document`, `election::document`: the members and one shared value; the eight rules by which they change without a
//!   log.
//! - `persistence`, `state`, `stored`: holds back messages until the state is saved; the state itself; its form for serde.
//! - `message`: messages between nodes, and their encoding.
//! - `secure`, `keys`: handshake, encryption, replay window; specifies every byte of a datagram.
//! - `supervisor`: what both drivers decide about failed work, the watchdog, the shared value, silent or moved members,
//!   and replacements.
//! - `record`: feature `record`, the only part that allocates: records every input of the election, and replays them.

#![no_std]
#![forbid(unsafe_code)]
#![cfg_attr(
    not(feature = "messages"),
    allow(unreachable_pub, reason = "the feature `messages` makes more of the crate public")
)]

#[cfg(feature = "record")]
extern crate alloc;
#[cfg(test)]
extern crate std;

mod alarm;
mod capacity;
mod compat;
mod config;
mod document;
mod election;
mod encoding;
mod error;
mod event;
#[cfg(feature = "defmt")]
mod format;
mod keys;
mod limits;
mod message;
mod node;
mod persistence;
mod promise;
mod quorum;
#[cfg(feature = "record")]
pub mod record;
mod rng;
pub mod secure;
mod state;
mod stats;
mod stored;
#[doc(hidden)]
pub mod supervisor;
mod time;
mod types;

pub use alarm::{Alarm, Retirement, WorkFailure};
pub use config::{Config, Member, Timing};
pub use document::{Document, DocumentVersion};
pub use election::PeerView;
#[cfg(feature = "messages")]
pub use election::{Election, ElectionOutput, FullSnapshot, PeerSnapshot, RoleSnapshot, Snapshot};
pub use error::{ChangeError, CommandError, ConfigError, DatagramError, RecoverError, StateError};
pub use event::{Change, Command, Event, MemberChange};
pub use keys::{KEY_SIZE, Key, KeyRing};
pub use limits::{DATAGRAM_SIZE_MAX, MEMBERS_MAX};
pub use message::{Body, Message, Verdict};
#[cfg(feature = "messages")]
pub use message::{decode, encode};
pub use node::{Node, Output, Receipt};
pub use promise::PROMISE_ASSUMED;
pub use state::{KnownPeer, PersistentState};
pub use stats::{Reason, Stats};
pub use stored::StoredState;
pub use supervisor::{members::MemberError, value::ValueError};
pub use time::{Duration, Instant};
pub use types::{Boot, ClusterId, Incarnation, MemberKind, NodeId, Role, Session, Term};
