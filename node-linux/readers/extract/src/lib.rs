//! Reads text, numbers and money from the bytes of a web page. It does no I/O, and accepts any input.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `encoding`, `html`, `text`: from bytes to a tree, and to the text that a visitor sees.
//! - `number`, `money`, `locale`: the value in one element or text; the signs of currencies are in `locale/sign.rs`.
//! - `words`: the words that say what the number beside them is.
//! - `known_fields`: the names of the automatic fields, and the check of a GTIN.
//!
//! The caller chooses the element. The search for the product of a whole page is in `symphony-prices-extract`, which
//! builds on this crate.

pub mod encoding;
pub mod html;
pub mod known_fields;
mod line;
pub mod locale;
pub mod money;
pub mod number;
mod style;
pub mod text;
pub mod words;
