//! The tasks that a node runs only while it leads.

pub(crate) mod clock;
pub(crate) mod definitions;
pub(crate) mod erasure;
pub(crate) mod lists;
pub(crate) mod migration;
pub(crate) mod muted_limits;
pub(crate) mod outbox;
pub(crate) mod retention;
pub(crate) mod search_index;
pub(crate) mod silence;
pub mod task;
