//! The part of the firmware that all boards share: the loop around a node of `symphony-raft`, its sockets, and the
//! storage of its state in flash.
//!
//! A board adds a network driver, a time driver and a flash driver. `rp2040` and `stm32f429` are complete programs for
//! boards that can be bought; QEMU emulates the board of `lm3s6965`.

#![no_std]
#![forbid(unsafe_code)]

mod board;
mod button;
mod capacity;
mod compat;
pub mod example;
mod node;
mod sockets;
mod start;
mod storage;

pub use board::{Board, FEED_INTERVAL_MAX};
pub use button::Button;
pub use capacity::{MEMBERS_MAX, PEERS_MAX, VALUE_MAX};
pub use compat::*;
pub use start::{Settings, StartError, run};
pub use storage::{SAVES_PER_PAGE, Storage, StorageError};
