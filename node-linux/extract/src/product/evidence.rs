//! The results of reading a page, on which the decisions about its product are based.

use std::{cell::OnceCell, collections::HashSet};

use super::{
    metadata::Metadata,
    page_urls::Addresses,
    structured::schema_org::Structured,
    visible::{page::Page, price_candidates::Shown},
};

/// Everything that is known about a page.
pub(super) struct Evidence<'a> {
    pub(super) page: &'a Page<'a>,
    pub(super) shown: &'a Shown<'a>,
    pub(super) metadata: &'a Metadata<'a>,
    pub(super) addresses: &'a Addresses,
    pub(super) structured: &'a Structured,
    /// The texts of the links to other pages, collected when first needed.
    pub(super) link_texts: OnceCell<HashSet<String>>,
}
