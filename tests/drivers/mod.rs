//! Seeded stories for both drivers, and their oracle. `node-mcu/tests/lan` plays them on embassy in virtual time, and
//! `adapters/tests/work` on tokio in real time. `node-mcu/superloop/tests` plays them on a superloop and on C.
//! This folder uses only `std` and `symphony-raft`.
//!
//! | file | job |
//! |---|---|
//! | `story.rs` | the steps that a story can have |
//! | `draw.rs` | draws the story of a seed |
//! | `player.rs` | carries the steps out |
//! | `rig.rs` | what the player needs from a driver |
//! | `program.rs` | the program of every node, with its work |
//! | `machine.rs` | what the works drive. It checks what must never happen, such as two outputs at once |
//! | `situation.rs` | what the story has broken so far |
//! | `duty.rs` | what the cluster must do in a situation, such as bring the output back, and how soon |
//! | `weakness.rs` | the faults that an alarm must show before a failover meets them |
//! | `oracle.rs` | finds the duties that are open, and fails if one is overdue |
//! | `flaw.rs` | draws a slow, lossy or flickering fault of any strength |
//! | `trial.rs` | lets such a fault last, and measures the output, the erasures and the alarms |
//!
//! Times are in *timeouts*: multiples of the longest election timeout.

mod dice;
mod draw;
mod duty;
mod flaw;
mod machine;
mod oracle;
mod player;
mod program;
mod rig;
mod situation;
mod story;
mod trial;
mod weakness;

pub(crate) use self::{
    dice::Dice,
    player::play,
    program::Program,
    rig::{Node, Quality, Rig, Start, View},
    trial::play_flaw,
};
