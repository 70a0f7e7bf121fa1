//! Reads text, money and products from the bytes of a web page. It does no I/O, and accepts any input.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.
//!
//! - `encoding`, `html`, `text`: from bytes to a tree, and to the text that a visitor sees.
//! - `number`, `money`, `locale`: numbers and prices; the signs of currencies are in `locale/sign.rs`.
//! - `product`: the product of a page, from structured data and from the visible page.

pub mod encoding;
pub mod html;
mod line;
pub mod locale;
pub mod money;
pub mod number;
pub mod product;
mod style;
pub mod text;
mod words;
