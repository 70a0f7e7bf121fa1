//! Reads the items of a supplier's price list from the bytes of a file. It does no I/O, and accepts any input.
//!
//! A list takes several passes: for the headings, for what holds in a whole column, and for its faults. One more gives its
//! items, unless only a few of them have changed. Workbooks, JSON and XML are slow to parse, so their rows are kept in
//! memory if they fit. Otherwise each pass reads the file again, and its rows need no memory.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `check`: the entry point. It runs the next three steps, and writes the report.
//! - `formats`: from bytes to rows of cells, which `cell` defines.
//! - `columns`: finds the headings, and the meaning of each column.
//! - `rows`: from rows to items.
//! - `outline`: describes titles, rival prices and the end, for the comparison with the next list.
//! - `values`, `vocabulary`: parse single cells and headings. `memo` spares the parsing of repeated texts.
//! - `remarks`, `refusal`: the warnings and errors of a report.

mod cell;
mod check;
mod columns;
mod formats;
mod memo;
mod outline;
mod refusal;
mod remarks;
mod rows;
mod values;
mod vocabulary;

pub use self::{
    check::{CheckedList, Scope, check, check_changes, check_next},
    columns::roles::letter as column_letter,
    formats::{
        detect::{has_list_name, is_list},
        texts::{CellTexts, cell_texts},
    },
    refusal::Refusal,
    rows::diff::StoredItems,
};
