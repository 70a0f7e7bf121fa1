//! Collects the metadata of a page: titles, OpenGraph, canonical link, and the scripts that hold data.

use std::collections::HashMap;

use scraper::{ElementRef, Html};
use symphony_extract::{html::Attributes as _, known_fields::gtin, locale::Locale, money, text::prefix};
use symphony_model::{stock::Stock, text::Phrases};
use url::Url;

use super::{
    Source,
    entry::{Entry, availability, clean, positive, resolve_url},
    react,
    visible::vocabulary::{PRICE, STOCK_LABEL},
};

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
    /// Whether any element has microdata or RDFa.
    pub(super) has_items: bool,
    /// The first content of each meta element.
    contents: HashMap<String, &'a str>,
}

impl<'a> Metadata<'a> {
    pub(super) fn new(html: &'a Html) -> Self {
        let mut it = Self::default();
        for element in html.root_element().descendent_elements() {
            let has =
                |name, value: &str| element.attribute(name).is_some_and(|it| it.to_ascii_lowercase().contains(value));
            match element.value().name() {
                "title" if it.title.is_none() => it.title = element.text().next().and_then(clean),
                "base" => it.base = it.base.or(element.attribute("href")),
                "link" if has("rel", "canonical") => it.canonical = it.canonical.or(element.attribute("href")),
                "script" if has("type", "ld+json") => it.scripts.push(element),
                "script" => it.states.push(element),
                "link" if element.attribute("hreflang").is_some() && it.translations.len() < TRANSLATIONS_MAX => {
                    it.translations.extend(element.attribute("href"));
                }
                "meta" => {
                    it.has_items |= element.attribute("itemprop") == Some("price");
                    let name = element.attribute("property").or(element.attribute("name"));
                    if let Some((name, content)) =
                        name.zip(element.attribute("content").filter(|it| !it.trim().is_empty()))
                    {
                        it.contents.entry(name.to_ascii_lowercase()).or_insert(content.trim());
                    }
                }
                tag => {
                    it.headings.extend((tag == "h1").then_some(element));
                    for (name, value) in element.value().attrs() {
                        match name {
                            "itemtype" | "typeof" | "itemprop" => it.has_items = true,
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
        let mut values = names.into_iter().filter_map(|name| self.get(name)).chain(self.card_value(&STOCK_LABEL));
        values.find_map(|value| Stock::from_value(&value.into()))
    }

    /// Returns the offer in meta elements outside of OpenGraph, such as `price` or a labelled value of a Twitter card.
    pub(super) fn offer(&self, locale: &Locale<'_>) -> Option<Entry> {
        let first = |names: &[&str]| names.iter().find_map(|name| self.get(name));
        let currency = first(&["currency", "pricecurrency", "price:currency"]);
        let plain = first(&["price", "price:amount", "product_price", "product-price"]);
        let plain = plain.map(|amount| money::from_data(amount, currency, locale));
        let on_card = || Some(money::from_text(self.card_value(&PRICE)?, locale));

        let mut entry = Entry::default();
        entry.set_price(Some(positive(plain.or_else(on_card)?)?), Source::OpenGraph);
        Some(entry)
    }

    /// Returns the value of a Twitter card that has one of these labels.
    fn card_value(&self, labels: &Phrases) -> Option<&'a str> {
        [("twitter:label1", "twitter:data1"), ("twitter:label2", "twitter:data2")].into_iter().find_map(
            |(label, value)| {
                self.get(value)
                    .filter(|_| self.get(label).is_some_and(|it| labels.strip(&it.to_lowercase()) == Some("")))
            },
        )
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
