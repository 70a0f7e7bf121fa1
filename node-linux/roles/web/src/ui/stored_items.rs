//! The pages about stored items: Items, Changes, Compare, and the page of one item with its sections.

pub(crate) mod changes;
pub(crate) mod chart;
pub(crate) mod compare;
pub(crate) mod item;
pub(super) mod item_trace;
pub(crate) mod items;
mod numbers;
pub(super) mod price_history;
pub(crate) mod same_product;
pub(super) mod watch;
pub(crate) mod watch_submit;
