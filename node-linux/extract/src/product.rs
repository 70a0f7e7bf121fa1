//! Reads the product of a page without any settings.
//!
//! Structured data comes first: JSON-LD, microdata, OpenGraph. The visible page decides which described product is the
//! page's own, corrects a price that it contradicts, and supplies what is missing. No rule names a shop.

mod address;
mod amounts;
mod details;
mod entry;
mod json_ld;
mod layout;
mod merge;
mod metadata;
mod microdata;
mod outline;
mod page;
mod schema;
mod shown;
mod subject;
#[cfg(test)]
mod tests;
mod variants;
mod vocabulary;
mod words;

use std::{cell::OnceCell, collections::BTreeMap};

use scraper::Html;
use serde_json::Value;
pub use symphony_model::item::Source;
use symphony_model::stock::Stock;
use url::Url;

pub use self::entry::gtin;
use self::{
    address::Addresses, entry::Entry, metadata::Metadata, page::Page, schema::Structured, shown::Shown,
    subject::Evidence,
};
use crate::{
    html::{Deadline, Unreadable},
    locale::Locale,
    money::Doubt,
};

/// The fields that a product may have.
pub const FIELDS: [&str; 8] = ["name", "price", "old_price", "availability", "sku", "gtin", "brand", "image"];

/// Most variants of one product.
pub const VARIANTS_MAX: usize = 200;

/// The products of a page. At most one of the lists has entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Products {
    /// The product that the page is about, with one entry for each variant. The variant that the address selects or
    /// the page shows is the first.
    pub own: Vec<Product>,
    /// The products that the structured data of a list describes, each with a name, a price and an address.
    pub listed: Vec<Product>,
}

/// A product, or one of its variants.
#[derive(Clone, Debug, PartialEq)]
pub struct Product {
    /// The values of those [`FIELDS`] that the page states.
    pub fields: BTreeMap<&'static str, (Value, Source)>,
    /// The address that the structured data gives. It may be on any host.
    pub url: Option<Url>,
    /// What distinguishes a variant from the others, in every run.
    pub variant: Option<String>,
    /// Why the price may be wrong.
    pub doubt: Option<Doubt>,
}

/// Reads the products of the page at `url`.
pub fn read(html: &Html, url: &Url, locale: &Locale<'_>, deadline: Deadline) -> Result<Products, Unreadable> {
    let metadata = Metadata::of(html);
    let addresses = Addresses::of(url, &metadata);
    let base = &addresses.base;
    let mut structured = Structured::default();
    structured.add(&json_ld::read(&metadata.scripts, deadline)?, Source::JsonLd, base, locale, deadline)?;
    if metadata.has_items {
        structured.add(&microdata::read(html, locale, deadline)?, Source::Microdata, base, locale, deadline)?;
    }
    let page = Page::of(html, &metadata, &addresses, locale, deadline)?;
    let shown = Shown::of(&page);
    let evidence = Evidence {
        page: &page,
        shown: &shown,
        metadata: &metadata,
        addresses: &addresses,
        structured: &structured,
        link_texts: OnceCell::new(),
    };
    deadline.check()?;

    let open_graph = metadata.entry(base, locale);
    let mut guessed = guess(&page, &shown, &addresses);
    let identifier = page.identifier(html, &addresses);
    let mut own = variants::of(&evidence.own(deadline)?, &evidence);
    if own.is_empty() && evidence.shows_product(&open_graph, identifier.as_ref().is_some_and(|it| it.1)) {
        own.push(Entry::default());
    }
    guessed.add("sku", identifier.map(|it| it.0), Source::Url);
    guessed.add("sku", page.stated_sku(), Source::Page);
    merge::complete(&mut own, &open_graph, &guessed, &evidence);
    let listed = if own.is_empty() { merge::listed(&evidence) } else { Vec::new() };
    deadline.check()?;
    let finish = |entries: Vec<Entry>| entries.into_iter().map(Entry::into_product).collect();
    Ok(Products { own: finish(own), listed: finish(listed) })
}

/// Returns what the visible page says about its subject.
fn guess(page: &Page<'_>, shown: &Shown<'_>, addresses: &Addresses) -> Entry {
    let mut entry = Entry::default();
    // A sold-out product often has no price, so the best amount may be that of something else.
    let best = shown.best().filter(|best| best.is_clear() || best.distance <= 5 || !page.is_sold_out());
    entry.set_price(best.map(|best| shown.price(best)), Source::Page);
    entry.add("name", page.name(), Source::Page);
    entry.add("availability", page.availability.map(Stock::name), Source::Page);
    entry.add("sku", page.sku.as_ref(), Source::Page);
    entry.add("gtin", page.gtin(), Source::Page);
    entry.add("brand", page.brand(), Source::Page);
    entry.add("image", page.image(addresses), Source::Page);
    entry
}
