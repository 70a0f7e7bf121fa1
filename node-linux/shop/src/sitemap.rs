//! The sitemap (sitemaps.org): one file, or an index of several for a large shop.

use std::{fmt::Write as _, ops::Range};

use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use crate::{
    catalogue::Catalogue,
    clock::{Clock, Moment},
    supply,
};

/// Most URLs that the protocol allows in one file.
const URLS_MAX: usize = 50_000;
/// Products in each file of an index, which then has about 1.3 MB.
const PART_LEN: usize = 10_000;

/// The sitemap at one moment.
pub(crate) struct Sitemap<'a> {
    pub(crate) catalogue: &'a Catalogue,
    pub(crate) clock: &'a Clock,
    pub(crate) now: Moment,
    /// URL of the shop, without a slash at its end.
    pub(crate) base: &'a str,
}

impl Sitemap<'_> {
    /// Returns the first file, or the part with this number; none if there is no such part.
    pub(crate) fn file(&self, part: Option<usize>) -> Option<String> {
        let products = self.catalogue.len();
        let is_index = 1 + self.catalogue.shelves().len() + products > URLS_MAX;
        let parts = if is_index { products.div_ceil(PART_LEN) } else { 0 };
        match part {
            None if is_index => Some(self.index(parts)),
            None => Some(self.urls(0..products)),
            Some(part) => (1..=parts).contains(&part).then(|| self.urls(products_of(part))),
        }
    }

    fn index(&self, parts: usize) -> String {
        let mut entries = String::new();
        for part in 1..=parts {
            let changed_at = self.clock.changed_at(self.catalogue.range(products_of(part)), self.now);
            // A sitemap may only list what is in its own folder or below, so the parts are in the root, too.
            let url = format!("{}/sitemap.xml?part={part}", self.base);
            let _ = writeln!(entries, "<sitemap><loc>{url}</loc>{}</sitemap>", lastmod(changed_at));
        }
        document("sitemapindex", &entries)
    }

    /// Lists products. The front page and the departments come before the first of all.
    fn urls(&self, products: Range<usize>) -> String {
        let mut entries = String::new();
        let base = self.base;
        if products.start == 0 {
            let _ = writeln!(entries, "<url><loc>{base}/</loc></url>");
            for shelf in self.catalogue.shelves() {
                let _ = writeln!(entries, "<url><loc>{base}/category/{}</loc></url>", shelf.department.slug);
            }
        }
        for product in self.catalogue.range(products).filter(|product| supply::is_offered(*product, self.now.season)) {
            let lastmod = lastmod(self.clock.changed_at([product], self.now));
            let _ = writeln!(entries, "<url><loc>{base}/product/{}</loc>{lastmod}</url>", product.slug());
        }
        document("urlset", &entries)
    }
}

/// Returns the products of a part. The first part is 1.
fn products_of(part: usize) -> Range<usize> {
    (part - 1) * PART_LEN..part * PART_LEN
}

fn lastmod(changed_at: OffsetDateTime) -> String {
    changed_at.format(&Rfc3339).map(|time| format!("<lastmod>{time}</lastmod>")).unwrap_or_default()
}

fn document(root: &str, entries: &str) -> String {
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <{root} xmlns=\"http://www.sitemaps.org/schemas/sitemap/0.9\">\n{entries}</{root}>\n"
    )
}
