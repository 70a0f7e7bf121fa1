//! Describes what a list says about its prices, for the comparison with the next list.

pub(crate) mod price_columns;
pub(crate) mod terms;
