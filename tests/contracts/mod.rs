//! The cases that every database and every queue must pass. Two test programs include this module:
//!
//! - `quick` runs its `#[test]` functions: the quick cases on SQLite and on the embedded queue.
//! - `system` has its own harness, and so lacks those functions. It runs the timed cases on SQLite, and all cases on
//!   PostgreSQL and RabbitMQ.

pub(crate) mod database;
pub(crate) mod queue;
