//! The fields of an item as people see them: their order, their labels, and where their values come from.

use maud::{Markup, html};
use serde_json::Value;
use symphony_model::{
    item::{Item, Money, Source},
    stock::Stock,
};

use super::value;

/// The fields of an item that was read automatically, the most important first.
const AUTOMATIC: [&str; 9] = ["name", "price", "old_price", "availability", "brand", "sku", "gtin", "mpn", "image"];

/// Returns the fields by name, after the automatic ones if the item has any.
pub(crate) fn in_order(item: &Item) -> Vec<(&str, &Value)> {
    let mut fields: Vec<_> = item.values().collect();
    if item.fields.contains_key(Item::SOURCES) {
        fields.sort_by_key(|(name, _)| AUTOMATIC.iter().position(|known| known == name).unwrap_or(AUTOMATIC.len()));
    }
    fields
}

/// Turns the name of a field into a label: `unit_price` becomes "Unit price". A path keeps its dots.
pub(crate) fn label(name: &str) -> String {
    match name {
        "sku" | "gtin" | "mpn" => name.to_uppercase(),
        name => value::capitalized(name.replace(['_', '-'], " ").trim()),
    }
}

/// Returns the words for a value that is a code: `in_stock` of the field `availability` is "In stock".
pub(crate) fn words(name: &str, code: Option<&str>) -> Option<&'static str> {
    match (name, code?) {
        ("availability", "in_stock") => Some("In stock"),
        ("availability", "out_of_stock") => Some("Out of stock"),
        ("availability", "preorder") => Some("Pre-order"),
        _ => None,
    }
}

pub(crate) fn is_guessed(item: &Item, name: &str) -> bool {
    item.source(name).is_some_and(Source::is_guess)
}

/// Returns where the value of a field comes from; nothing if the item does not say.
pub(crate) fn source(item: &Item, name: &str) -> Markup {
    let words = match item.source(name) {
        Some(Source::JsonLd) => "from JSON-LD",
        Some(Source::Microdata) => "from microdata",
        Some(Source::OpenGraph) => "from OpenGraph",
        Some(Source::Selector) => "from a selector",
        Some(Source::Page) => "from the visible page",
        Some(Source::Url) => "from the address",
        Some(Source::Script) => "from the data of a script",
        _ => return html! {},
    };
    html! { " " span.origin { @if is_guessed(item, name) { (guessed()) " " } span.source { (words) } } }
}

/// Returns a notice for each value that may be wrong.
pub fn doubts(item: &Item) -> Markup {
    let text = |value: &Value| match (Money::of(value), value.as_str()) {
        (Some(money), _) => money.to_string(),
        (None, Some(text)) => Stock::from_name(text).map_or(text, |stock| stock.words()).to_owned(),
        (None, None) => value.to_string(),
    };
    html! {
        @for (name, doubt) in item.doubts() {
            p.banner.wait { b { (label(&name)) " in doubt:" } " " (doubt.explain(text)) "." }
        }
    }
}

/// Returns the mark of a guessed value. A page with a mark has a [`legend`], too.
pub(crate) fn guessed() -> Markup {
    html! { span.guessed { "guessed" } }
}

/// Returns what the mark of a guessed value means.
pub(crate) fn legend() -> Markup {
    html! {
        p.legend {
            b { "Guessed" } " means that the value is not from the site's structured data. It was picked from the \
            visible page, its scripts or its address, and may be wrong."
        }
    }
}
