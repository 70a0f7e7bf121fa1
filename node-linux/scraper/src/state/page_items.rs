//! The items of one page, as the crawl passes them on for the comparison with the ledger.

use crate::{
    extract::content::Found,
    hash::{Hash128, Place},
};

/// The items of a page.
pub(crate) struct Harvest {
    pub(crate) place: Place,
    /// Whether the page is a part of a longer list.
    pub(crate) is_paged: bool,
    pub(crate) items: Vec<Found>,
    /// Ids of the items that lack a required field, or are withheld.
    pub(crate) incomplete: Vec<Hash128>,
    /// The pages of the variants of its product.
    pub(crate) variant_pages: Vec<Place>,
}
