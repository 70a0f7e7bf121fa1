//! Turns the bytes of a file into rows of cells. `table` is the entry point.
//!
//! - `archive`, `detect`, `encoding`, `charset`: unpack a file, and find its format and its encoding.
//! - `csv`, `json`, `workbook`, `xml_records`: the readers. The last two share the tokenizer in `xml`.
//! - `names`: what the names in XML and JSON say about the structure of a list.
//! - `inheritance`, `outer_currency`: what a row gets from its product, and from the document, in both.
//! - `empty_document`: recognises either without rows.
//! - `kept_rows`: holds the rows of the slower formats for the next pass.
//! - `memory_budget`: the limits that all readers obey.
//! - `texts`: the entry point for tests of the readers alone.

mod archive;
mod charset;
mod csv;
pub(crate) mod detect;
mod empty_document;
mod encoding;
mod inheritance;
mod json;
mod kept_rows;
mod memory_budget;
mod names;
mod outer_currency;
pub(crate) mod table;
pub(crate) mod texts;
mod workbook;
mod xml;
mod xml_records;
