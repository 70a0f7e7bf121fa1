//! Benches, contracts, faults and end-to-end tests of Symphony.
//!
//! A function that returns neither `Result` nor `Option` panics if it cannot do its work, which fails the test.

#[cfg(feature = "full")]
pub mod board;
#[cfg(feature = "full")]
pub mod chaos;
pub mod cluster;
#[cfg(feature = "full")]
pub mod contract;
#[cfg(feature = "full")]
pub mod database;
#[cfg(feature = "full")]
pub mod failover;
#[cfg(feature = "full")]
pub mod feeds;
#[cfg(feature = "full")]
pub mod fleet;
#[cfg(feature = "full")]
pub mod footprint;
pub mod held_shop;
pub mod html;
pub mod machines;
pub mod mailbox;
pub mod nodes;
#[cfg(feature = "full")]
pub mod proxy;
pub mod secrets;
pub mod servers;
#[cfg(feature = "full")]
pub mod soak;
pub mod sources;
pub mod symphony;
#[cfg(feature = "full")]
pub mod terms;
#[cfg(feature = "full")]
pub mod throughput;
