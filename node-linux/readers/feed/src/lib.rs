//! Reads the items of a table, called a *list*, from the bytes of a file. It does no I/O, and accepts any input.
//!
//! This crate reads a plain table by itself. An [`TableReader`] can give the columns and rows of other tables a meaning of
//! its own, and uses the public modules for that. This crate only knows that a cell or a heading may be about money.
//!
//! A list takes several passes: for the headings, for what holds in a whole column, and for its faults. One more gives its
//! items, unless only a few of them have changed. Workbooks, JSON and XML are slow to parse, so their rows are kept in
//! memory if they fit. Otherwise each pass reads the file again, and its rows need no memory.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `check`: the entry point. It runs the next three steps, and writes the report.
//! - `formats`: from bytes to rows of cells, which [`cell`] defines.
//! - [`columns`]: finds the headings, and the meaning of each column.
//! - [`rows`]: from rows to items.
//! - `table_reader`: the seam in the last two steps. `plain` is what happens there to a plain table.
//! - [`outline`]: describes the sheets and the end, for the comparison with the next list.
//! - [`values`], [`vocabulary`]: parse single cells and headings. `memo` spares the parsing of repeated texts.
//! - [`remarks`], `refusal`: the warnings and errors of a report.

pub mod cell;
mod check;
pub mod columns;
mod formats;
mod memo;
pub mod outline;
mod plain;
mod refusal;
pub mod remarks;
pub mod rows;
mod table_reader;
pub mod values;
pub mod vocabulary;

pub use self::{
    check::{CheckedList, Scope, check, check_changes, check_next},
    columns::roles::letter as column_letter,
    formats::{
        detect::{has_list_name, is_list},
        texts::{CellTexts, cell_texts},
    },
    plain::PlainTables,
    refusal::{Refusal, excerpt, quoted},
    rows::diff::StoredItems,
    table_reader::{RowReader, SheetPlan, TableReader},
};
