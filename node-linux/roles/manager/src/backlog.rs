//! A counter of waiting work, for the report on the pipeline.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// The number of items or files that wait in a part of the manager. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Backlog(Arc<AtomicU64>);

impl Backlog {
    pub(crate) fn set(&self, len: usize) {
        self.0.store(len as u64, Ordering::Relaxed);
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
