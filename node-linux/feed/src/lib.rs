//! Reads the items of a supplier's price list from the bytes of a file. It does no I/O, and accepts any input.
//!
//! A file is read several times, so that its rows need no memory: for the headings, for what holds in a whole column, for
//! its faults, and for its items.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `archive`, `kind`, `encoding`, `charset`, `room`: the packing, the format, the encoding, and the limits of a file.
//! - `separated`, `quotes`, `workbook`, `records`, `xml`, `table`: from bytes to rows of cells.
//! - `headings`, `vocabulary`, `layout`: the row of headings; the meaning of each column.
//! - `amount`, `price`, `row`: from cells to an item.
//! - `check`, `refusal`: the reading of a whole list, and its report.

mod amount;
mod archive;
mod charset;
mod check;
mod encoding;
mod headings;
mod kind;
mod layout;
mod price;
mod quotes;
mod records;
mod refusal;
mod room;
mod row;
mod separated;
mod table;
mod vocabulary;
mod workbook;
mod xml;

pub use check::{CheckedList, Scope, check};
pub use kind::{has_list_name, is_list};
pub use refusal::Refusal;
