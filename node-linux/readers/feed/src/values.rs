//! Parses the text of a single cell as a number, an amount of money, a date, an identifier or a stock.

pub mod amount;
pub mod currency;
pub mod date;
pub mod identifier;
pub mod money;
pub(crate) mod number;
pub(crate) mod stock;
