//! Reads the items of a supplier's price list from the bytes of a file. It does no I/O, and accepts any input.
//!
//! A file is read several times, so that its rows need no memory: for the headings, for what holds in a whole column, and
//! for its faults. It is read once more for its items, unless only a few of them have changed.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `archive`, `kind`, `encoding`, `charset`, `room`: the packing, the format, the encoding, and the limits of a file.
//! - `separated`, `quotes`, `workbook`, `records`, `xml`, `table`: from bytes to rows of cells.
//! - `sheets`, `headings`, `roles`, `price_heading`, `vocabulary`: the headings, and what their words mean.
//! - `sample`, `price_choice`, `key`, `layout`: the meaning of each column, by its heading and its cells.
//! - `lines`, `skipped`, `shift`: rows that are not one item each, or whose cells have moved.
//! - `amount`, `price`, `identifier`, `stock`, `row`, `article`: from cells to an item.
//! - `compat`: the fields that release 0.2 gives.
//! - `check`, `twins`, `news`, `remarks`, `refusal`: the reading of a whole list, and its report.

mod amount;
mod archive;
mod article;
mod cell;
mod charset;
mod check;
mod compat;
mod encoding;
mod headings;
mod identifier;
mod key;
mod kind;
mod layout;
mod lines;
mod news;
mod price;
mod price_choice;
mod price_heading;
mod quotes;
mod records;
mod refusal;
mod remarks;
mod roles;
mod room;
mod row;
mod sample;
mod separated;
mod sheets;
mod shift;
mod skipped;
mod stock;
mod stock_choice;
mod table;
mod totals;
mod twins;
mod vocabulary;
mod workbook;
mod xml;

pub use check::{CheckedList, Scope, check, check_news, check_next};
pub use kind::{has_list_name, is_list};
pub use news::{ListedPrice, StoredItems};
pub use refusal::Refusal;
