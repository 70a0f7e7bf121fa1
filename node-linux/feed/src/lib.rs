//! Reads the items of a supplier's price list from the bytes of a file. It does no I/O, and accepts any input.
//!
//! A file is read several times, so that its rows need no memory: for the headings, for what holds in a whole column, for
//! its faults, and for its items.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `archive`, `encoding`, `charset`, `quotes`, `workbook`, `table`: from bytes to rows of cells.
//! - `headings`, `vocabulary`, `layout`: the row of headings; the meaning of each column.
//! - `amount`, `price`, `row`: from cells to an item.
//! - `check`, `refusal`: the reading of a whole list, and its report.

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

pub use check::{CheckedList, Scope, check, check_next};
pub use refusal::Refusal;
pub use table::has_list_name;
