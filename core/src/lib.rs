//! Leader election for a small group of machines, from Linux servers to microcontrollers.
//!
//! This is the election of the Raft protocol, without a replicated log. At any time at most one node is certain to be
//! the leader. Nodes exchange authenticated datagrams. The library has no sockets, clock, threads or allocation of its
//! own, and no input makes it panic.
//!
//! # A supervised node
//!
//! A [`SupervisedNode`] runs your work on one machine at a time, moves it when it fails, and raises alarms. The program
//! brings a socket, a clock, two [`slots`] of flash or EEPROM, and a hardware timer that switches its output off:
//!
//! ```no_run
//! use symphony_raft::{
//!     ClusterId, Config, Duration, KeyRing, Member, NodeId, Output, SupervisedNode, Timing, slots,
//!     supervised::{Setup, Work},
//! };
//! # struct Board;
//! # impl Board {
//! #     fn send(&mut self, _: NodeId, _: &[u8]) {}
//! #     fn receive<'a>(&mut self, _: &'a mut [u8], _: Duration) -> Option<&'a mut [u8]> { None }
//! #     fn regulate(&mut self) -> Result<(), ()> { Ok(()) }
//! #     fn close_relay_for(&mut self, _: Duration) {}
//! #     fn set_alarm_lamp(&mut self, _: bool) {}
//! # }
//! # fn now() -> symphony_raft::Instant { symphony_raft::Instant::MIN }
//! # fn random() -> u64 { 1 }
//! # fn run(id: NodeId, keys: KeyRing, mut flash: impl slots::SlotMemory<Error = ()>, mut board: Board)
//! # -> Result<(), Box<dyn std::error::Error>> {
//!
//! type Node = SupervisedNode<3>; // Room for two peers and a spare.
//! const RELAY_OPENS: Duration = Duration::from_millis(25);
//!
//! let members = [Member::voter(1), Member::voter(2), Member::witness(3)];
//! let config = Config::new(ClusterId(*b"pumping station "), id, &members, Timing::ETHERNET, keys, random())?;
//! let mut buffer = [0; Node::BUFFER_SIZE];
//! let state = slots::load(&mut flash, random().to_le_bytes(), &mut buffer)?;
//! let mut node = Node::new(Setup::new(config, state, RELAY_OPENS)?, now());
//!
//! loop {
//!     match node.work(now()) {
//!         Work::Run(lease) => match board.regulate() {
//!             Ok(()) => board.close_relay_for(lease.remaining(now())),
//!             Err(_) => node.work_failed(now()),
//!         },
//!         Work::Skip => {}
//!         Work::Stop => {
//!             board.close_relay_for(Duration::ZERO);
//!             node.work_stopped(now());
//!         }
//!     }
//!     board.set_alarm_lamp(node.alarms().next().is_some());
//!
//!     let wait = loop {
//!         match node.poll(now(), &mut buffer) {
//!             Output::Save(state) => match slots::save(&mut flash, &state, &mut buffer) {
//!                 Ok(()) => node.handle_saved(now(), &state),
//!                 Err(_) => node.handle_save_failed(now()),
//!             },
//!             Output::Send { to, datagram } => board.send(to, datagram),
//!             Output::Event(_) => {}
//!             Output::Wait(time) => break time,
//!         }
//!     };
//!     if let Some(datagram) = board.receive(&mut buffer, wait) {
//!         let _ = node.receive(now(), datagram);
//!     }
//! }
//! # }
//! ```
//!
//! **On smoltcp and on the sockets of a W5500, send every datagram to the subnet's broadcast address.** Otherwise the
//! socket waits for the ARP reply of a dead member, and the cluster loses its leader. Before you ship, go through the
//! checklist in the repository's `docs/own-firmware.md`. `node-mcu/superloop` there is a controller on smoltcp.
//!
//! Two drivers run this loop for async work: `symphony_node_mcu::driver` on embassy, and `symphony-adapters` on tokio.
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
//! # A plain node
//!
//! A [`Node`] only elects. It is smaller, and enough for work that a receiver fences with the term. It does not notice
//! failed work or a missing member. `examples/udp.rs` is a complete program with three such nodes, and
//! `examples/memory.rs` runs a cluster without a network.
//!
//! ## Which lease to ask for
//!
//! Being elected is not enough, because a leader that is cut off learns that late. **Act as leader only while
//! [`Node::lease`] returns a time.** [`Node::term`] is then a fencing token: store it with what you write, and refuse
//! writes of earlier terms.
//!
//! For work that cannot be fenced, such as driving a motor, use a [`SupervisedNode`].
//!
//! # Storing the state
//!
//! [`slots`] serves both kinds of node. If your storage already survives power failures, store the bytes of
//! [`PersistentState::encode`], and pass exactly those to [`PersistentState::decode`]. With serde, store a
//! [`StoredState`].
//!
//! **Do not serialize a bare [`PersistentState`].** That form lacks the time for which the node has promised not to
//! vote. If the node restarts with shorter timeouts, it can then help to elect a second leader during the lease of the
//! first.
//!
//! # On a microcontroller
//!
//! Any target with 64-bit integers will do, down to Cortex-M0. The size of a [`Node`] grows with `PEERS_MAX`, the
//! number of members minus one. With four peers, a [`SupervisedNode`] takes 2.6 KiB of RAM. Its start takes 8 KiB of
//! stack, and a turn of the loop 3 KiB. Each call of a plain node takes at most 2 KiB, but moving the node into its
//! place can add two copies of it. The measured sizes are in `docs/performance.md` in the repository.
//!
//! # Members and a shared value
//!
//! A supervised node has [`SupervisedNode::change_members`] and [`SupervisedNode::write_value`]. On a plain one,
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
//! # Where things are
//!
//! The root has what every program needs. [`members`] has the changes of members and value, [`diagnostics`] the details
//! for monitoring, and [`wire`] and [`secure`] the datagrams.
//!
//! To audit the source, read `docs/protocol.md` in the repository, and then:
//!
//! 1. `election.rs` has the table of Raft's rules, and `election/` a file for each role and each addition to Raft.
//! 2. `persistence.rs` holds messages back until the state is saved.
//! 3. `secure.rs` has the handshake and the encryption.
//! 4. `node.rs` joins the three.
//! 5. `supervisor.rs` has the decisions about failed work, the shared value and missing members.
//! 6. `supervised.rs` joins those with the node.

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
pub mod flash;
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
#[doc(hidden)]
pub mod ring;
mod rng;
pub mod secure;
pub mod slots;
mod state;
mod stats;
mod stored;
pub mod supervised;
#[doc(hidden)]
pub mod supervisor;
mod time;
mod types;

pub use alarm::Alarm;
pub use config::{Config, Member, Timing};
#[cfg(feature = "messages")]
pub use election::{Election, ElectionOutput, FullSnapshot, PeerSnapshot, RoleSnapshot, Snapshot};
pub use error::{CommandError, ConfigError, StateError};
pub use event::{Command, Event};
pub use keys::{KEY_SIZE, Key, KeyRing};
pub use limits::DATAGRAM_SIZE_MAX;
pub use node::{Node, Output};
pub use state::PersistentState;
pub use stored::StoredState;
#[doc(no_inline)]
pub use supervised::SupervisedNode;
pub use time::{Duration, Instant};
pub use types::{ClusterId, NodeId, Role, Term};

// Programs may also name the items of these modules at the root.
#[doc(no_inline)]
pub use self::{diagnostics::*, members::*, wire::*};

/// Changes of the members and of the shared value.
///
/// All members keep one [`Document`], which lists them and has the value. The leader proposes a [`Change`] with
/// [`Node::change`], and [`Event::Committed`] reports when a majority has saved it. The two drivers do both in one
/// call, which fails with a [`MemberError`] or a [`ValueError`].
pub mod members {
    pub use crate::{
        document::{Document, DocumentVersion},
        error::{ChangeError, RecoverError},
        event::{Change, MemberChange},
        limits::MEMBERS_MAX,
        supervisor::{members::MemberError, value::ValueError},
        types::MemberKind,
    };
}

/// What a node reports about itself, for logs and monitoring.
///
/// [`Node::stats`] returns counters and the [`Reason`] for the node's role, and [`Node::peers`] its view of the other
/// members. [`Retirement`], [`Stall`] and [`WorkFailure`] are the details of an [`Alarm`].
pub mod diagnostics {
    pub use crate::{
        alarm::{Retirement, Stall, WorkFailure},
        election::PeerView,
        promise::PROMISE_ASSUMED,
        stats::{Reason, Stats},
    };
}

/// What nodes send to each other, and how they tell one incarnation of a peer from another.
///
/// A program needs these types only to learn addresses from datagrams ([`Receipt`]), to log refused ones
/// ([`DatagramError`]), or to decode them. `docs/protocol.md` in the repository specifies every byte.
pub mod wire {
    #[cfg(feature = "messages")]
    pub use crate::message::{decode, encode};
    pub use crate::{
        error::DatagramError,
        message::{Body, Message, Verdict},
        node::Receipt,
        state::KnownPeer,
        types::{Boot, Incarnation, Session},
    };
}
