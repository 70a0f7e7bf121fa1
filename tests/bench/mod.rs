//! The benchmarks in Rust. Their programs are in `bin`.

pub mod failover;
pub mod footprint;
pub mod sites;
pub mod throughput;
