//! A node of `symphony-raft` on embassy: its loop, its datagrams, its state and settings in flash, and a serial console
//! that asks for the settings. It needs no heap.
//!
//! **If your firmware has its own network stack, use [`driver`].**
//!
//! Otherwise, pass drivers for network, flash and a serial port to [`Firmware`], which builds a stack. A program that
//! gets its settings in another way calls [`run`]. `rp2040` and `stm32f429` are complete programs for boards that can
//! be bought; QEMU emulates the board of `lm3s6965`.
//!
#![cfg_attr(doc, doc = include_str!("driver/example.md"))]
#![no_std]
#![forbid(unsafe_code)]

mod board;
mod button;
mod capacity;
mod console;
pub mod driver;
pub mod example;
mod firmware;
mod log;
mod network;
mod pages;
mod report;
mod ring;
mod saver;
mod serial;
mod setup;
mod setup_storage;
mod start;
mod storage;
#[cfg(feature = "w5500")]
pub mod w5500;

pub use board::{Board, FEED_INTERVAL_MAX, Status};
pub use button::Button;
pub use capacity::{MEMBERS_MAX, PEERS_MAX, VALUE_MAX};
pub use firmware::{Firmware, Random};
pub use setup::{Medium, Setup, SetupError, Wifi};
pub use setup_storage::SetupStorage;
pub use start::{Settings, StartError, run};
pub use storage::{Storage, StorageError};
