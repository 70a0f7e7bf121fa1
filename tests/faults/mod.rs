//! Long runs of the pipeline under faults and load. Their programs are in `bin`.

pub mod chaos;
pub mod fleet;
pub mod soak;
