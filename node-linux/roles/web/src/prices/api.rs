//! The routes under `/v1` for tracked products, price lists and comparisons.

pub(crate) mod comparison;
pub(crate) mod imports;
pub(crate) mod moved_products;
pub(crate) mod watches;
pub(crate) mod watchlist;
