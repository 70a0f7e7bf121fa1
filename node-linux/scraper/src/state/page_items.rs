//! The items of one page, as the crawl passes them on for the comparison with the ledger.

use crate::{
    extract::content::FoundItem,
    hash::{Hash128, PageId},
};

/// The items of a page.
pub(crate) struct PageItems {
    pub(crate) page_id: PageId,
    /// Whether the page is a part of a longer list.
    pub(crate) is_paged: bool,
    pub(crate) items: Vec<FoundItem>,
    /// Ids of the items that lack a required field, or are withheld.
    pub(crate) incomplete: Vec<Hash128>,
    /// The pages of the variants of its product.
    pub(crate) variant_pages: Vec<PageId>,
}
