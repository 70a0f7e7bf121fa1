//! The items of one page, as the crawl passes them on for the comparison with the ledger.

use symphony_model::item::Item;

use crate::{
    extract::content::FoundItem,
    hash::{Hash128, PageId},
};

/// The items of a page.
pub(crate) struct PageItems {
    pub(crate) page_id: PageId,
    /// Whether the page is a part of a longer list.
    pub(crate) is_paged: bool,
    /// Whether the search for items has led there, and not a setting.
    pub(crate) is_discovered: bool,
    /// Whether the page was visited only because its item is known.
    pub(crate) is_unlinked: bool,
    /// Whether releases up to 0.2.2 did not find the page, so that its items may well be old.
    pub(crate) was_overlooked: bool,
    pub(crate) items: Vec<FoundItem>,
    /// Ids of the items that lack a required field, or are withheld.
    pub(crate) incomplete: Vec<Hash128>,
    /// The pages of the variants of its item.
    pub(crate) variant_pages: Vec<PageId>,
}

impl PageItems {
    /// Returns the items without what the page tells about them.
    pub(crate) fn plain_items(&self) -> Vec<&Item> {
        self.items.iter().map(|found| &found.item).collect()
    }
}
