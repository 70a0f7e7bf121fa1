//! The pages about stored items: Items, Changes, and the page of one item with its sections.

pub mod amount_history;
pub(crate) mod changes;
pub mod chart;
pub mod item;
pub(super) mod item_trace;
pub mod items;
mod numbers;
pub(crate) mod record_table;
