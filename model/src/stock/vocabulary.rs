//! The phrases that tell the stock, for pages, selectors and lists. They come from `text/words.txt`.

use super::Stock::{self, InStock, OutOfStock, Preorder};
use crate::text::Phrases;

/// Where a phrase tells the stock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// In any short text about a product.
    Anywhere,
    /// Only in a field that holds the stock. Elsewhere on a page, "available" may be said of colours or delivery.
    Field,
}

/// The names of schema.org and OpenGraph, in lower case and without spaces.
pub const TERMS: [(Stock, &[&str]); 3] = [
    (InStock, &["instock", "limitedavailability", "onlineonly", "instoreonly", "madetoorder", "available"]),
    (OutOfStock, &["outofstock", "soldout", "discontinued", "oos", "unavailable"]),
    (Preorder, &["preorder", "presale", "backorder", "availablefororder"]),
];

/// The phrases for people. The first row that occurs in a text counts, because "not in stock" contains "in stock".
pub static PHRASES: [(Stock, Place, Phrases); 7] = [
    (OutOfStock, Place::Anywhere, Phrases::from_meanings(&["sold out"])),
    (OutOfStock, Place::Field, Phrases::from_meanings(&["unavailable"])),
    (Preorder, Place::Anywhere, Phrases::from_meanings(&["pre-order"])),
    (Preorder, Place::Field, Phrases::from_meanings(&["comes later"])),
    (InStock, Place::Anywhere, Phrases::from_meanings(&["in stock"])),
    // Shops write "5 in stock (can be backordered)".
    (Preorder, Place::Field, Phrases::from_meanings(&["backorder"])),
    (InStock, Place::Field, Phrases::from_meanings(&["available"])),
];

/// Words that may stand before a short answer, as in "Verfügbarkeit: 5".
pub(super) static LABELS: Phrases = Phrases::from_meanings(&["answer label"]);

/// Words that deny that an item is in stock.
pub(super) static DENIALS: Phrases = Phrases::from_meanings(&["denial"]);

/// Words that make a condition of any phrase.
pub(super) static CONDITIONS: Phrases = Phrases::from_meanings(&["if"]);

/// Words with which "in stock" may be about another time.
pub(super) static OTHER_TIME: Phrases = Phrases::from_meanings(&["other time"]);

/// Words with which "sold out" is not true yet.
pub(super) static ALMOST: Phrases = Phrases::from_meanings(&["almost"]);
