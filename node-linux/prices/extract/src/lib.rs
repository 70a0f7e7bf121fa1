//! Reads the products of a page without any settings. It does no I/O, and accepts any input.
//!
//! `symphony-extract` gives it the tree of the page, and reads each single amount. `symphony-prices-scraper` turns the
//! products into items.
//!
//! Structured data comes first: JSON-LD, microdata, OpenGraph. The visible page decides which described product is the
//! page's own, corrects a price that it contradicts, and supplies what is missing. Where neither has a price, the
//! state of the page's scripts may. No rule names a shop.
//!
//! - `structured`, `scripts`, `visible`, `metadata`: read one source each.
//! - `entry`: the values that a source gives for one product or variant.
//! - `evidence`, `reconcile`: hold the results of the sources, and combine them.
//!
//! The price is that of one new piece, for everybody, today. Protection plans, bundles, used offers, and prices for
//! members, large quantities or another time give way to it. Postage, thresholds, savings, coupons, rewards,
//! instalments, unit prices, services and approximate conversions are never the price. Of several sellers, the shown
//! one counts, or else the cheapest. A giveaway has no price, and takes none from another offer.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod entry;
mod evidence;
mod metadata;
mod page_urls;
mod react;
mod reconcile;
mod scripts;
mod similarity;
mod structured;
#[cfg(test)]
mod tests;
mod visible;

use std::{cell::OnceCell, collections::BTreeMap};

use scraper::{Html, Selector};
use serde_json::Value;
use symphony_extract::{
    html::{Deadline, Unreadable},
    locale::Locale,
};
use symphony_model::item::Doubt;
pub use symphony_model::item::Source;
use url::Url;

pub use self::visible::selectors::shown_amounts;
use self::{
    entry::Entry,
    evidence::Evidence,
    metadata::Metadata,
    page_urls::PageUrls,
    reconcile::{buy_box, explain, form_variants, hint::Matches, listed, merge, variants},
    scripts::state,
    structured::{json_ld, microdata, schema_org::StructuredData},
    visible::{page::Page, price_candidates::PriceCandidates},
};

/// Most variants of one product.
pub const VARIANTS_MAX: usize = 200;

/// The products of a page. At most one of `own` and `listed` has entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Products {
    /// The product that the page is about, with one entry for each variant. The variant that the URL selects or
    /// the page shows is the first.
    pub own: Vec<Product>,
    /// The products that the structured data of a list describes, each with a name, a price and a URL.
    pub listed: Vec<Product>,
    /// The pages of further variants of the page's product, if it has a place for such links. They may be on any host.
    pub variant_pages: Option<Vec<Url>>,
    /// The URLs of the page in all of its languages, if it has a product. They may be on any host.
    pub translations: Vec<Url>,
    /// What a limit has left out, as sentences.
    pub omissions: Vec<String>,
    /// The matches of [`Options::price_selector`] that are crossed out, or outside the product's box.
    pub misplaced_prices: Vec<Value>,
    /// The candidates and the rules that chose among them, as lines of text. See [`Options::explains`].
    pub explanation: Vec<String>,
}

/// What a user has added to the automatic reading.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options<'a> {
    /// Points at the price among the page's candidates. The product then has no variants.
    pub price_hint: Option<&'a Selector>,
    /// The selector by which the caller reads the price itself.
    pub price_selector: Option<&'a Selector>,
    /// Whether the decisions are explained.
    pub explains: bool,
}

/// A product, or one of its variants.
#[derive(Clone, Debug, PartialEq)]
pub struct Product {
    /// The values of those [`FIELDS`](symphony_extract::known_fields::FIELDS) that the page states.
    pub fields: BTreeMap<&'static str, (Value, Source)>,
    /// The URL that the structured data gives. It may be on any host.
    pub url: Option<Url>,
    /// What distinguishes a variant from the others, in every run.
    pub variant: Option<String>,
    /// The `variant` under which the whole product was stored, if this variant takes over that item.
    ///
    /// A product may be read as one item in one run, and as several variants in another. One variant with the price of the
    /// whole product then continues its item. The text is empty if the whole product had no `variant`.
    pub former: Option<String>,
    /// The longer `variant` that this one gets when other variants have the same identifier: `SKU/DETAIL`, where the detail
    /// is a GTIN, the shop's number, or colour and size.
    pub refined: Option<String>,
    /// Whether the URL of the page selects this variant.
    pub is_named: bool,
    /// Why values may be wrong, by the names of their fields.
    pub doubts: BTreeMap<&'static str, Doubt>,
}

/// Reads the products of the page at `url`.
pub fn read(html: &Html, url: &Url, locale: &Locale<'_>, deadline: Deadline) -> Result<Products, Unreadable> {
    read_with(html, url, locale, Options::default(), deadline)
}

/// Reads the products of the page at `url`, with a user's options.
pub fn read_with(
    html: &Html,
    url: &Url,
    locale: &Locale<'_>,
    options: Options<'_>,
    deadline: Deadline,
) -> Result<Products, Unreadable> {
    let metadata = Metadata::new(html);
    let page_urls = PageUrls::new(url, &metadata);
    let base = &page_urls.base;
    let mut omissions = Vec::new();
    let structured = read_structured(html, &metadata, base, locale, deadline, &mut omissions)?;
    let page = Page::new(html, &metadata, &page_urls, locale, deadline)?;
    let shown = PriceCandidates::new(&page);
    let evidence = Evidence {
        page: &page,
        shown: &shown,
        metadata: &metadata,
        page_urls: &page_urls,
        structured: &structured,
        link_texts: OnceCell::new(),
    };
    deadline.check()?;

    let matches = |selector: Option<&Selector>| selector.map(|it| Matches::new(it, &evidence, deadline)).transpose();
    let hint = matches(options.price_hint)?;
    let OwnProduct { entries: own, declared } =
        read_own(html, &evidence, hint.as_ref(), locale, deadline, &mut omissions)?;
    let is_sold_out = own.first().map_or(page.is_sold_out(), Entry::is_sold_out);
    let misplaced_prices = matches(options.price_selector)?.map(|it| it.misplaced(is_sold_out)).unwrap_or_default();
    let explanation = if options.explains { explain::lines(own.first(), &declared, &evidence) } else { Vec::new() };

    let listed = if own.is_empty() { listed::read(&evidence, deadline)? } else { Vec::new() };
    let variant_pages = if own.len() == 1 { form_variants::links(&evidence) } else { None };
    let translations = metadata.translations.iter().filter(|_| !own.is_empty());
    let translations = translations.filter_map(|link| entry::resolve_url(link, base)).collect();
    deadline.check()?;
    let finish = |entries: Vec<Entry>| entries.into_iter().map(Entry::into_product).collect();
    Ok(Products {
        own: finish(own),
        listed: finish(listed),
        variant_pages,
        translations,
        omissions,
        misplaced_prices,
        explanation,
    })
}

/// Reads the JSON-LD and the microdata of a page.
fn read_structured(
    html: &Html,
    metadata: &Metadata<'_>,
    base: &Url,
    locale: &Locale<'_>,
    deadline: Deadline,
    omissions: &mut Vec<String>,
) -> Result<StructuredData, Unreadable> {
    let mut structured = StructuredData::default();
    let (values, is_whole) = json_ld::read(&metadata.scripts, deadline)?;
    structured.add(&values, Source::JsonLd, base, locale, deadline)?;
    drop(values);
    omissions.extend((!is_whole).then(|| too_large("the JSON-LD")));
    if metadata.has_items {
        structured.add(&microdata::read(html, locale, deadline)?, Source::Microdata, base, locale, deadline)?;
    }
    Ok(structured)
}

/// The product that a page is about.
struct OwnProduct {
    /// An entry for each variant; none if the page is about no product.
    entries: Vec<Entry>,
    /// What the data said about the first, before any decision.
    declared: Vec<Entry>,
}

fn read_own(
    html: &Html,
    evidence: &Evidence<'_>,
    hint: Option<&Matches<'_>>,
    locale: &Locale<'_>,
    deadline: Deadline,
    omissions: &mut Vec<String>,
) -> Result<OwnProduct, Unreadable> {
    let Evidence { page, metadata, page_urls, structured, .. } = *evidence;
    let mut open_graph = metadata.entry(&page_urls.base, locale);
    let mut guessed = guess(page, page_urls);
    let identifier = page.identifier(html, page_urls);
    let mut own = variants::from_offers(&evidence.own(deadline)?, evidence);
    let has_identifier = identifier.as_ref().is_some_and(|it| it.is_in_markup);
    if own.is_empty() && evidence.shows_product(&open_graph, has_identifier) {
        own.push(Entry::default());
    }

    let has_price = own.iter().chain([&open_graph]).any(|it| it.price.is_some()) && !own.is_empty();
    let needs_state = !has_price && evidence.may_hide_product(&own);
    if needs_state {
        // Only scripts with "ric" are parsed. It is a part of both "price" and "Price".
        let state = state::read(evidence, &["ric"], locale, deadline)?;
        omissions.extend(state.is_cut.then(|| too_large("the JSON in a script")));
        merge::add_script_data(&mut own, state.entries, &guessed, evidence);
    }

    // An offer without a product comes after the scripts, because only those know the variants.
    let loose_offers: Vec<_> = structured.offers.iter().cloned().chain(metadata.offer(locale)).collect();
    if let Some(offer) = merge::loose_offer(&loose_offers, evidence) {
        open_graph.complete(offer);
    }
    if own.is_empty()
        && (evidence.shows_product(&open_graph, has_identifier) || hint.is_some_and(Matches::show_product))
    {
        own.push(Entry::default());
    }

    guessed.add("sku", identifier.map(|it| it.text), Source::Url);
    guessed.add("sku", page.stated_sku(), Source::Page);
    let declared = own.first().into_iter().chain([&open_graph]).cloned().collect();
    merge::complete(&mut own, &open_graph, &guessed, evidence);
    if let [product] = own.as_slice() {
        let mut lists = form_variants::lists(product, evidence, locale, deadline)?;
        if !needs_state && product.price.is_some() {
            let variants = state::read(evidence, &["\"variants\"", "\"available"], locale, deadline)?.entries;
            lists.insert(0, variants.into_iter().filter(|it| it.get("availability").is_some()).collect());
        }
        lists.into_iter().for_each(|list| form_variants::expand(&mut own, variants::distinct(list)));
    }

    variants::finish(&mut own, &page_urls.requested);
    if let Some(hint) = hint {
        own.truncate(1);
        own.iter_mut().for_each(|entry| hint.apply(entry));
    }
    if own.len() > VARIANTS_MAX {
        own.truncate(VARIANTS_MAX);
        omissions.push(format!("a product has more than {VARIANTS_MAX} variants, and the others are left out"));
    }
    buy_box::complete(&mut own, evidence);
    Ok(OwnProduct { entries: own, declared })
}

fn too_large(data: &str) -> String {
    format!("{data} is not read completely, because it has more than about {} values", json_ld::WEIGHT_MAX)
}

/// Returns what the visible page says about its subject, besides price and stock.
fn guess(page: &Page<'_>, page_urls: &PageUrls) -> Entry {
    let mut entry = Entry::default();
    entry.add("name", page.name(), Source::Page);
    entry.add("sku", page.sku.as_ref(), Source::Page);
    entry.add("gtin", page.gtin(), Source::Page);
    entry.add("brand", page.brand(), Source::Page);
    entry.add("image", page.image(page_urls), Source::Page);
    entry
}
