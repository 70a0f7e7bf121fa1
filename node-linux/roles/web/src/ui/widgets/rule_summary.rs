//! A rule in words, with the link to its page.

use maud::{Markup, html};
use serde_json::Value;
use symphony_model::definition::{Definition, State};
use symphony_notify::encoded;

use super::value;

/// The events in words, with `_` for the value.
const EVENT_WORDS: [(&str, &str); 14] = [
    ("price_fell", "the price falls by _ or more"),
    ("price_below", "the price comes below _"),
    ("target", "the price comes below _, or to a new low below that"),
    ("any_fall", "the price falls"),
    ("price_rose", "the price rises by _ or more"),
    ("cheaper_than", "another site undercuts _"),
    ("back_in_stock", "an item is back in stock"),
    ("out_of_stock", "an item runs out of stock"),
    ("new", "an item is new"),
    ("gone", "an item leaves its site"),
    ("changed", "these fields change: _"),
    ("limits", "a number crosses its limit: _"),
    ("silent", "an item or a feed sends nothing for _"),
    ("per_product", "the product is gone or back"),
];

const OTHER_WORDS: [(&str, &str); 7] = [
    ("site", "Only on _."),
    ("text", "Only with the words “_”."),
    ("field", "Only with the field _."),
    ("value", "Its value is “_”."),
    ("to", "To _."),
    ("webhook", "To a webhook."),
    ("notify", "To _."),
];

/// Returns the path of a rule's page.
pub fn url(name: &str) -> String {
    format!("/app/rules/{}", encoded(name))
}

/// Returns what a rule reports, with a link to its page.
pub fn link(rule: &Definition) -> Markup {
    html! {
        (events(&rule.settings)) " " a href=(url(&rule.name)) aria-label={ "Edit the rule " (rule.name) } { "Edit" }
        @if rule.state == State::Paused { " " span.badge.plain { "paused" } }
    }
}

/// Returns a sentence such as "Reports when an item is new."
pub fn events(settings: &Value) -> String {
    let events = words(settings, &EVENT_WORDS).join(", or when ").replace(" by 0% or more", "");
    format!("Reports when {events}.")
}

/// Returns the sentences about the selected items and the recipients.
pub(crate) fn details(settings: &Value) -> String {
    words(settings, &OTHER_WORDS).join(" ")
}

fn words(settings: &Value, phrases: &[(&str, &str)]) -> Vec<String> {
    phrases.iter().filter_map(|(key, phrase)| Some(phrase.replace('_', &value::text(settings.get(key)?)))).collect()
}
