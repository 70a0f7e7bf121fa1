//! Reads the items of a supplier's price list from the bytes of a file. It does no I/O, and accepts any input.
//!
//! A file is read several times, so that its rows need no memory: for the headings, for what holds in a whole column, for
//! its faults, and for its items.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod amount;
mod archive;
mod charset;
mod check;
mod encoding;
mod headings;
mod layout;
mod price;
mod quotes;
mod refusal;
mod row;
mod table;
mod vocabulary;
mod workbook;

pub use check::{CheckedList, Scope, check};
pub use refusal::Refusal;
pub use table::has_list_name;
