//! Reads products from the data in a page's scripts, without running them. `state` and `magento` are the entry points.

mod apollo;
pub(crate) mod literal;
pub(crate) mod magento;
pub(crate) mod product_object;
pub(crate) mod state;
