//! Reads what a visitor sees. The *subject* of a page is the product that the page is about.
//!
//! 1. `outline` and `hidden_content` list the visible elements and texts.
//! 2. `amounts` finds the money in those texts, and `layout` separates the subject from navigation and other products.
//! 3. `page` combines these, finds the buy box, and scores the statements about the stock.
//! 4. `price_candidates` scores each amount as the subject's price, by its names and its `labels`.

pub(crate) mod amounts;
mod hidden_content;
pub(crate) mod labels;
mod layout;
pub(crate) mod outline;
pub(crate) mod page;
pub(crate) mod price_candidates;
mod score;
pub(crate) mod selectors;
pub(crate) mod vocabulary;
