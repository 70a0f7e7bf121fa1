//! Reads the SKU, GTIN, brand and image of the page's product from the visible page.

use scraper::Html;
use symphony_extract::{html::Attributes as _, known_fields::gtin, text::prefix};
use symphony_model::text::Phrases;

use super::Page;
use crate::{
    entry::{clean, resolve_url},
    page_urls::PageUrls,
    visible::{
        outline::only,
        vocabulary::{BRAND, GTIN, SKU},
    },
};

/// A word of the page's URL that may identify its product, such as `48213` in `/lamps/48213`.
pub(crate) struct UrlIdentifier {
    pub(crate) text: String,
    /// Whether an attribute of the page has the same value.
    pub(crate) is_in_markup: bool,
}

impl Page<'_> {
    /// Returns the SKU that attributes state, if they all agree.
    pub(crate) fn stated_sku(&self) -> Option<String> {
        let parts = self.outline.parts.iter().filter(|part| !self.layout.is_foreign(part.index));
        let mut values = parts.filter_map(|part| {
            let get = |name| part.element.attribute(name);
            let is_named = get("name").or(get("itemprop")) == Some("sku");
            get("data-sku").or(get("data-product-sku")).or(get("value").or(get("content")).filter(|_| is_named))
        });
        let first = values.next()?;
        clean(first).filter(|_| first.len() <= 40 && values.all(|it| it == first))
    }

    /// Returns whether a code is a word of the text about the subject.
    pub(crate) fn shows(&self, code: &str) -> bool {
        self.own.iter().any(|piece| {
            let text = self.outline.text(&only(*piece));
            text.split_once(code).is_some_and(|(before, after)| {
                !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
            })
        })
    }

    /// Returns the identifiers that are labelled as the shop's, or in an element named `sku`, the nearest first.
    pub(crate) fn find_skus(&self) -> impl Iterator<Item = String> {
        self.own.iter().filter_map(|piece| {
            let is_named =
                || self.outline.around(*piece).next().is_some_and(|part| part.names.split(' ').any(|it| it == "sku"));
            let value = self
                .value_of(&SKU, *piece)
                .or_else(|| Some(self.outline.text(&only(*piece))).filter(|it| !it.contains(' ') && is_named()))?;
            code(value)
        })
    }

    pub(crate) fn gtin(&self) -> Option<String> {
        self.own.iter().find_map(|piece| gtin(self.value_of(&GTIN, *piece)?.split([' ', ',']).next()?))
    }

    pub(crate) fn brand(&self) -> Option<String> {
        self.own.iter().find_map(|piece| {
            let label = self.outline.lower(&only(*piece));
            let rest = BRAND.strip(label)?.trim_start();
            let is_cell = self.outline.around(*piece).take(2).any(|part| matches!(part.tag(), "td" | "th" | "dt"));
            let is_label = rest.starts_with([':', '：']) || (rest.is_empty() && is_cell);
            clean(self.value_of(&BRAND, *piece).filter(|it| is_label && it.len() <= 40)?)
        })
    }

    /// Returns the first image that is described with the words of the heading.
    pub(crate) fn image(&self, page_urls: &PageUrls) -> Option<url::Url> {
        let name = prefix(self.outline.text(&self.heading()?.pieces), 30);
        let images = self.outline.parts.iter().filter(|it| it.tag() == "img" && !self.layout.is_foreign(it.index));
        let mut images = images.filter(|it| it.element.attribute("alt").is_some_and(|alt| alt.contains(name)));
        images.find_map(|it| {
            ["data-src", "src"].into_iter().find_map(|name| resolve_url(it.element.attribute(name)?, &page_urls.base))
        })
    }

    /// Returns an identifier from the URL, and whether an attribute of the page repeats it.
    pub(crate) fn identifier(&self, html: &Html, page_urls: &PageUrls) -> Option<UrlIdentifier> {
        let identifiers = page_urls.identifiers();
        let name = self.heading().map_or("", |heading| prefix(self.outline.lower(&heading.pieces), 400));
        // Words of the name, such as a model or a size, do not identify the product in the shop.
        let identifiers: Vec<_> =
            identifiers.iter().filter(|it| !name.contains(&it.to_ascii_lowercase())).take(5).collect();
        let first = identifiers.first()?;
        let forms: Vec<&str> = identifiers.iter().flat_map(|it| [it.as_str(), last_number(it)]).collect();
        let attributes = html.root_element().descendent_elements().flat_map(|element| element.value().attrs());
        let repeated = attributes.filter_map(|(_, value)| forms.iter().position(|form| *form == value)).min();
        let repeated = repeated.and_then(|at| forms.get(at));
        let text = repeated.map_or(first.as_str(), |it| it).to_owned();
        Some(UrlIdentifier { text, is_in_markup: repeated.is_some() })
    }

    /// Returns the text after a label that starts a piece or follows a mark. The text may be the next piece.
    fn value_of(&self, labels: &Phrases, piece: usize) -> Option<&str> {
        let is_filler = |char: char| char.is_whitespace() || ":：.#-–№".contains(char);
        let (before, after) = labels.find(Some(self.outline.lower(&only(piece))).filter(|it| it.len() <= 100)?)?;
        if before.trim_end().ends_with(char::is_alphabetic) {
            return None;
        }
        let text = self.outline.text(&only(piece));
        let rest = text.get(text.len() - after.len()..)?;
        let values = [rest, self.outline.text(&only(piece + 1)), self.outline.text(&only(piece + 2))];
        values.into_iter().map(|it| it.trim_start_matches(is_filler)).find(|it| !it.is_empty())
    }
}

/// Returns the number at the end of a word if it is long enough for an identifier, and else the word.
fn last_number(word: &str) -> &str {
    word.rsplit(char::is_alphabetic).next().filter(|number| number.len() >= 4).unwrap_or(word)
}

/// Returns the identifier at the start of a labelled value.
fn code(value: &str) -> Option<String> {
    let is_upper =
        |text: &str| text.chars().all(|it| it.is_ascii_uppercase() || it.is_ascii_digit() || " -./".contains(it));
    // An identifier may have spaces, but is no sentence.
    let code = if value.len() <= 24 && is_upper(value) { value } else { value.split(' ').next()? };
    let code = code.trim_matches(|char: char| !char.is_alphanumeric());
    let word = code.trim_end_matches(|char: char| char.is_ascii_digit());
    let is_coupon = word.len() >= 4 && code.len() - word.len() <= 2 && word.chars().all(char::is_alphabetic);
    let is_code = code.contains(|char: char| char.is_ascii_digit()) || (code.contains('-') && is_upper(code));
    if (3..=40).contains(&code.len()) && is_code && !is_coupon { clean(code) } else { None }
}
