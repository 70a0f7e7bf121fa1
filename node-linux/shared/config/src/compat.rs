//! The data that earlier releases kept.

mod retention;
