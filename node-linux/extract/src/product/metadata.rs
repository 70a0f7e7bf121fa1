//! Collects the metadata of a page: titles, OpenGraph, canonical link, and the scripts that hold data.

use std::collections::HashMap;

use scraper::{ElementRef, Html};
use symphony_model::stock::Stock;
use url::Url;

use super::{
    Source,
    entry::{Entry, availability, clean, gtin, positive, resolve_url},
    react,
};
use crate::{locale::Locale, money, text::prefix};

/// Most URLs of a page in other languages.
const TRANSLATIONS_MAX: usize = 100;

/// The declarations of a page.
#[derive(Default)]
pub(super) struct Metadata<'a> {
    pub(super) title: Option<String>,
    pub(super) canonical: Option<&'a str>,
    pub(super) base: Option<&'a str>,
    /// The script elements with JSON-LD.
    pub(super) scripts: Vec<ElementRef<'a>>,
    /// The other script elements.
    pub(super) states: Vec<ElementRef<'a>>,
    /// The attributes in which templates pass a product or a whole page to scripts.
    pub(super) state_attributes: Vec<&'a str>,
    /// The `h1` elements and the segments that React streams, whether hidden or not.
    pub(super) headings: Vec<ElementRef<'a>>,
    pub(super) segments: Vec<ElementRef<'a>>,
    /// The links with `hreflang`.
    pub(super) translations: Vec<&'a str>,
    /// Whether any element starts an item of microdata or RDFa.
    pub(super) has_items: bool,
    /// The first content of each meta element.
    contents: HashMap<String, &'a str>,
}

impl<'a> Metadata<'a> {
    pub(super) fn new(html: &'a Html) -> Self {
        let mut it = Self::default();
        for element in html.root_element().descendent_elements() {
            let has = |name, value: &str| element.attr(name).is_some_and(|it| it.to_ascii_lowercase().contains(value));
            match element.value().name() {
                "title" if it.title.is_none() => it.title = element.text().next().and_then(clean),
                "base" => it.base = it.base.or(element.attr("href")),
                "link" if has("rel", "canonical") => it.canonical = it.canonical.or(element.attr("href")),
                "script" if has("type", "ld+json") => it.scripts.push(element),
                "script" => it.states.push(element),
                "link" if element.attr("hreflang").is_some() && it.translations.len() < TRANSLATIONS_MAX => {
                    it.translations.extend(element.attr("href"));
                }
                "meta" => {
                    let name = element.attr("property").or(element.attr("name"));
                    if let Some((name, content)) = name.zip(element.attr("content").filter(|it| !it.trim().is_empty()))
                    {
                        it.contents.entry(name.to_ascii_lowercase()).or_insert(content.trim());
                    }
                }
                tag => {
                    it.headings.extend((tag == "h1").then_some(element));
                    for (name, value) in element.value().attrs() {
                        match name {
                            "itemtype" | "typeof" => it.has_items = true,
                            "hidden" if react::segment_number(element, "S:").is_some() => it.segments.push(element),
                            "data-product" | "data-product-json" | "data-page" | "data-props"
                                if value.starts_with('{') =>
                            {
                                it.state_attributes.push(value);
                            }
                            _ => {}
                        }
                    }
                }
            }
        }
        it
    }

    /// Returns the content of a meta element.
    pub(super) fn get(&self, name: &str) -> Option<&'a str> {
        self.contents.get(name).copied()
    }

    /// Returns the stock that a meta element of the shop's own states.
    pub(super) fn stock(&self) -> Option<Stock> {
        let names = ["availability", "productstatus", "product-status", "product_status", "stock", "stockstatus"];
        names.into_iter().find_map(|name| Stock::from_value(&self.get(name)?.into()))
    }

    /// Returns the title and `og:title` in lower case.
    pub(super) fn titles(&self) -> [String; 2] {
        [self.title.as_deref(), self.get("og:title")].map(|title| prefix(title.unwrap_or_default(), 500).to_lowercase())
    }

    /// Returns whether `og:type` has this word.
    pub(super) fn has_type(&self, word: &str) -> bool {
        self.get("og:type").is_some_and(|it| it.to_ascii_lowercase().contains(word) && !it.ends_with(".group"))
    }

    /// Returns the product that OpenGraph describes, if the page is about one.
    pub(super) fn entry(&self, base: &Url, locale: &Locale<'_>) -> Entry {
        let get = |name: &str| ["product", "og", "og:product"].iter().find_map(|it| self.get(&format!("{it}:{name}")));
        let money = |name: &str| {
            let amount = get(&format!("{name}:amount")).or_else(|| get(name))?;
            let currency = get(&format!("{name}:currency")).or_else(|| get("price:currency"));
            positive(money::from_data(amount, currency, locale))
        };
        let source = Source::OpenGraph;
        let mut entry = Entry::default();
        entry.set_price(money("sale_price").or_else(|| money("price")), source);
        entry.old_price =
            money("original_price").or_else(|| money("sale_price").and(money("price"))).map(|it| (it.money, source));

        entry.add("name", get("title").and_then(clean), source);
        entry.add("availability", get("availability").and_then(availability), source);
        entry.add("sku", get("retailer_item_id").and_then(clean), source);
        entry.add("gtin", ["ean", "upc", "gtin", "isbn"].into_iter().find_map(|name| gtin(get(name)?)), source);
        entry.add("brand", get("brand").and_then(clean), source);
        entry.add("image", get("image").and_then(|it| resolve_url(it, base)), source);
        entry
    }
}
