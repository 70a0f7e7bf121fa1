//! The results of reading a page, on which the decisions about its product are based.

use std::{cell::OnceCell, collections::HashSet};

use super::{
    metadata::Metadata,
    page_urls::PageUrls,
    structured::schema_org::StructuredData,
    visible::{page::Page, price_candidates::PriceCandidates},
};

/// Everything that is known about a page.
pub(super) struct Evidence<'a> {
    pub(super) page: &'a Page<'a>,
    pub(super) shown: &'a PriceCandidates<'a>,
    pub(super) metadata: &'a Metadata<'a>,
    pub(super) page_urls: &'a PageUrls,
    pub(super) structured: &'a StructuredData,
    /// The texts of the links to other pages, collected when first needed.
    pub(super) link_texts: OnceCell<HashSet<String>>,
}
