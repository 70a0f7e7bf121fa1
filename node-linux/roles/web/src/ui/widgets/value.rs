//! Formats the values of fields.

use bytesize::ByteSize;
use maud::{Markup, html};
use serde_json::Value;
use symphony_model::{
    item::{Money, nested},
    price::UNKNOWN_CURRENCY,
    text::{shorten, with_separators},
};
pub use symphony_routes::prose::{capitalized, prose};
use url::Url;

/// Longest text in a list, in characters.
pub const SHORT_CHARS_MAX: usize = 80;

/// Returns a whole value.
pub(crate) fn full(value: &Value) -> Markup {
    match value {
        Value::String(text) => match http_url(text) {
            Some(url) => link(&url, text),
            None => html! { (text) },
        },
        Value::Array(values) if values.is_empty() => html! { span.muted { "none" } },
        Value::Array(values) => html! { ul { @for value in values { li { (full(value)) } } } },
        value => match nested::members(value).filter(|members| !members.is_empty()) {
            Some(members) => {
                html! { ul { @for (name, member) in members { li { span.muted { (name) } " " (full(member)) } } } }
            }
            None => html! { (plain(value)) },
        },
    }
}

/// Returns a value in at most [`SHORT_CHARS_MAX`] characters; `None` for links and empty values.
pub(crate) fn short(value: &Value) -> Option<String> {
    match value {
        Value::String(text) if http_url(text).is_some() => None,
        Value::Array(values) => {
            let texts: Vec<_> = values.iter().filter_map(short).take(SHORT_CHARS_MAX).collect();
            (!texts.is_empty()).then(|| shorten(&texts.join(", "), SHORT_CHARS_MAX))
        }
        value => Some(shorten(&plain(value), SHORT_CHARS_MAX)).filter(|text| !text.is_empty()),
    }
}

/// Returns a whole value as plain text.
pub(crate) fn text(value: &Value) -> String {
    match value {
        Value::Array(values) => values.iter().map(text).collect::<Vec<_>>().join(", "),
        value => plain(value),
    }
}

/// Returns an amount of money with its currency; `None` for any other value.
fn money(value: &Value) -> Option<String> {
    Money::of(value).as_ref().map(Money::to_string)
}

/// Returns a price for large or bold type, in which a note on its currency stays small.
pub fn prominent(price: &str) -> Markup {
    match price.strip_suffix(UNKNOWN_CURRENCY) {
        Some(amount) => html! { (amount) small { (UNKNOWN_CURRENCY) } },
        None => html! { (price) },
    }
}

/// Returns `text` as a link if it is an HTTP URL. Other URLs, such as `javascript:`, stay text.
pub fn source(text: &str) -> Markup {
    match http_url(text) {
        Some(url) => link(&url, text),
        None => html! { (text) },
    }
}

/// Returns a size such as `1.5 MB`.
pub(crate) fn size(bytes: u64) -> String {
    ByteSize(bytes).display().si().to_string()
}

/// Returns a number with its digits in groups of three.
pub fn count(number: u64) -> String {
    with_separators(&number.to_string())
}

fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Bool(true) => "yes".to_owned(),
        Value::Bool(false) => "no".to_owned(),
        value => money(value).unwrap_or_else(|| value.to_string()),
    }
}

fn link(url: &Url, text: &str) -> Markup {
    html! { a.outward href=(url) rel="noopener noreferrer nofollow" { (text) } }
}

fn http_url(text: &str) -> Option<Url> {
    Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn money_is_shown_with_its_sign() {
        let shown = |amount: &str, currency: &str| money(&json!({"amount": amount, "currency": currency})).unwrap();
        assert_eq!(shown("1234567.50", "EUR"), "€1,234,567.50");
        assert_eq!(shown("-3.10", "USD"), "−$3.10");
        assert_eq!(shown("999", "CHF"), "999\u{a0}CHF");
        assert_eq!(shown("on request", "EUR"), "€on request");
        assert_eq!(money(&json!({"amount": 3, "currency": "EUR"})).as_deref(), Some("€3"));
        assert_eq!(money(&json!({"amount": true, "currency": "EUR"})), None);
        assert_eq!(money(&json!("12.30 EUR")), None);
    }

    #[test]
    fn only_an_http_url_becomes_a_link() {
        for text in ["javascript:alert(1)", "data:text/html,x", "//evil", "plain", "JaVaScRiPt:alert(1)"] {
            assert!(!full(&json!(text)).into_string().contains("href"), "{text}");
            assert!(!source(text).into_string().contains("href"), "{text}");
        }
        assert!(
            full(&json!("https://example.org/a?b&c")).into_string().contains("href=\"https://example.org/a?b&amp;c\"")
        );
    }

    #[test]
    fn markup_in_a_value_is_escaped() {
        let evil = json!("<script>alert(\"x\")</script>");
        assert!(!full(&evil).into_string().contains("<script"));
        assert!(!full(&json!({"<b>": ["<i>"]})).into_string().contains("<b>"));
    }

    #[test]
    fn sizes_and_counts_are_readable() {
        let shown: Vec<_> = [0, 999, 1_000, 1_550, 12_345, 67_108_864, u64::MAX].into_iter().map(size).collect();
        assert_eq!(shown, ["0 B", "999 B", "1.0 kB", "1.6 kB", "12.3 kB", "67.1 MB", "18.4 EB"]);
        assert_eq!(count(1_234_567), "1,234,567");
    }

    #[test]
    fn a_long_text_is_cut_between_characters() {
        let text = short(&json!("é".repeat(200))).unwrap();
        assert_eq!(text.chars().count(), SHORT_CHARS_MAX + 1);
    }
}
