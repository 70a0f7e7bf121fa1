//! The parts that every page has: the HTML around its content, the HTTP headers, and the assets.

pub(crate) mod assets;
pub mod layout;
pub mod response;
