//! Reads text, money and products from the bytes of a web page. It does no I/O, and accepts any input.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod encoding;
pub mod html;
mod line;
pub mod locale;
mod look;
pub mod money;
pub mod number;
pub mod product;
pub mod text;
mod words;
