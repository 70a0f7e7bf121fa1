//! The rigs that start servers and programs, and make sample data. They hold no test cases.

#[cfg(feature = "full")]
pub mod board;
pub mod cluster;
pub mod database;
#[cfg(feature = "full")]
pub mod feeds;
#[cfg(feature = "full")]
pub mod fleet;
pub mod held_shop;
pub mod html;
pub mod machines;
pub mod mailbox;
pub mod nodes;
#[cfg(feature = "full")]
pub mod proxy;
pub mod queue;
pub mod runtime;
pub mod secrets;
pub mod servers;
pub mod sources;
pub mod symphony;
#[cfg(feature = "full")]
pub mod terms;
