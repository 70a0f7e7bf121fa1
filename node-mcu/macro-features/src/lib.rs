//! An empty package that `build` selects beside every other one.
//!
//! Its manifest lists all features of `syn` that any board needs. Without it, the boards ask for five different sets,
//! and cargo compiles every procedural macro, and everything that uses one, once for each set.

#![no_std]
