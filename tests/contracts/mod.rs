//! The cases that every database and every queue must pass.

pub(crate) mod database;
pub(crate) mod queue;
