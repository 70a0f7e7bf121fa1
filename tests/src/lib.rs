//! Benches, contracts, faults and end-to-end tests of Symphony.
//!
//! A function that returns neither `Result` nor `Option` panics if it cannot do its work, which fails the test.

pub mod board;
pub mod chaos;
pub mod cluster;
pub mod contract;
pub mod database;
pub mod failover;
pub mod feeds;
pub mod fleet;
pub mod footprint;
pub mod html;
pub mod machines;
pub mod mailbox;
pub mod nodes;
pub mod proxy;
pub mod secrets;
pub mod servers;
pub mod soak;
pub mod sources;
pub mod symphony;
pub mod terms;
pub mod throughput;
