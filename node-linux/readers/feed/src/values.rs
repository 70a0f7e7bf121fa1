//! Parses the text of a single cell as an amount, a price, an identifier or a stock.

mod amount;
pub(crate) mod currency;
pub(crate) mod date;
pub(crate) mod identifier;
pub(crate) mod number;
pub(crate) mod price;
pub(crate) mod stock;
