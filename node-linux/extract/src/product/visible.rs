//! Reads what a visitor sees. The *subject* of a page is the product that the page is about.
//!
//! 1. `outline` and `hidden_content` list the visible elements and texts.
//! 2. `amounts` finds the money in those texts, and `layout` separates the subject from navigation and other products.
//! 3. `page` combines these, and `price_candidates` scores each amount as the subject's price.

mod amounts;
mod hidden_content;
mod layout;
pub(crate) mod outline;
pub(crate) mod page;
pub(crate) mod price_candidates;
pub(crate) mod selectors;
pub(crate) mod vocabulary;
