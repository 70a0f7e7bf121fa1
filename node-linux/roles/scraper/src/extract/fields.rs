//! Reads the value of a field by its selector.

use std::collections::BTreeSet;

use serde_json::Value;
use symphony_config::FieldKind;
use symphony_extract::{
    html::Unreadable,
    locale::Locale,
    money::{self, Reading},
    number,
    text::{fold, text_of},
};
use symphony_model::page_url::without_tracking;
pub use symphony_model::table::as_text;
use url::Url;

use super::document::{Document, Part};
use crate::plan::FieldPlan;

/// Most values of a list.
const LIST_MAX: usize = 200;

/// Reads fields on one page.
pub(super) struct FieldReader<'a> {
    pub(super) document: &'a Document,
    pub(super) locale: &'a Locale<'a>,
    /// Warnings about the values that were read, as sentences.
    pub(super) doubts: BTreeSet<String>,
}

impl<'a> FieldReader<'a> {
    /// Returns the first match with a value, or the list of all.
    pub(super) fn read(&mut self, field: &'a FieldPlan, item: Part<'a>) -> Result<Option<Value>, Unreadable> {
        let deadline = self.document.deadline;
        let mut matches = self.matches(field, item).take_while(|_| deadline.check().is_ok());
        let reads_markup = field.attribute.is_none() && field.regex.is_none();
        let mut matches = (&mut matches).peekable();
        let value = if field.list {
            self.read_list(field, matches)
        } else if field.kind == FieldKind::Money && reads_markup && matches!(matches.peek(), Some(Part::Element(_))) {
            let elements =
                matches.filter_map(|part| if let Part::Element(element) = part { Some(element) } else { None });
            self.price(field, money::from_matches(elements, self.locale))
        } else {
            matches.find_map(|part| self.value(field, part))
        };
        deadline.check()?;
        Ok(value)
    }

    /// Returns what the field's selector matches in an item.
    pub(super) fn matches(&self, field: &'a FieldPlan, item: Part<'a>) -> Box<dyn Iterator<Item = Part<'a>> + 'a> {
        match &field.selector {
            Some(selector) => self.document.select(selector, Some(item)),
            None => Box::new(std::iter::once(item)),
        }
    }

    fn read_list(&mut self, field: &FieldPlan, matches: impl Iterator<Item = Part<'a>>) -> Option<Value> {
        let parts = matches.flat_map(|part| match part {
            Part::Json(Value::Array(values)) => values.iter().map(Part::Json).collect(),
            part => vec![part],
        });
        let mut values = Vec::new();
        for part in parts {
            match &field.regex {
                Some(_) => {
                    let text = raw(field, part).unwrap_or_default();
                    values
                        .extend(cuts(field, &text).filter_map(|cut| self.value_of_text(field, cut)).take(LIST_MAX + 1));
                }
                None => values.extend(self.value(field, part)),
            }
            if values.len() > LIST_MAX {
                values.truncate(LIST_MAX);
                self.doubts
                    .insert(format!("{} has more than {LIST_MAX} values: the rest is left out", field.setting()));
                break;
            }
        }
        (!values.is_empty()).then_some(Value::Array(values))
    }

    fn value(&mut self, field: &FieldPlan, part: Part<'a>) -> Option<Value> {
        let is_whole = field.regex.is_none();
        match (field.kind, part) {
            (FieldKind::Money, Part::Element(element)) if is_whole && field.attribute.is_none() => {
                self.price(field, money::from_element(element, self.locale))
            }
            (FieldKind::Number, Part::Element(element)) if is_whole && field.attribute.is_none() => {
                number::from_element(element, self.locale)
            }
            (FieldKind::Number, Part::Json(number @ Value::Number(_))) if is_whole => Some(number.clone()),
            (FieldKind::Money, Part::Json(value)) if is_whole => self.price(field, price_in(value, self.locale)?),
            // The attribute `content` holds the value for machines, in which a point is decimal.
            (FieldKind::Money, Part::Element(_)) if is_whole && field.attribute.as_deref() == Some("content") => {
                self.price(field, money::from_data(&raw(field, part)?, None, self.locale))
            }
            _ => {
                let text = raw(field, part)?;
                cuts(field, &text).find_map(|cut| self.value_of_text(field, cut))
            }
        }
    }

    fn value_of_text(&mut self, field: &FieldPlan, text: &str) -> Option<Value> {
        let text = Some(fold(text)).filter(|text| !text.is_empty())?;
        match field.kind {
            FieldKind::Text => Some(Value::String(text)),
            FieldKind::Number => number::from_text(&text, self.locale),
            FieldKind::Money => self.price(field, money::from_text(&text, self.locale)),
            FieldKind::Url => self.document.base.join(&text).ok().as_ref().map(url_value),
        }
    }

    fn price(&mut self, field: &FieldPlan, reading: Reading) -> Option<Value> {
        if let Some(doubt) = reading.doubt {
            self.doubts.insert(format!("{}: {doubt}", field.setting()));
        }
        reading.price.map(|price| price.to_json())
    }
}

/// Returns a URL as the value of a field.
pub fn url_value(url: &Url) -> Value {
    Value::String(without_tracking(url).to_string())
}

/// Returns the text that a field reads in a match.
fn raw(field: &FieldPlan, part: Part<'_>) -> Option<String> {
    match part {
        // A pattern may look for its value anywhere in a long script.
        Part::Element(element) if field.regex.is_some() && element.value().name() == "script" => {
            attribute(field, part).unwrap_or_else(|| Some(element.text().collect()))
        }
        Part::Element(element) => attribute(field, part).unwrap_or_else(|| Some(text_of(element))),
        Part::Json(value) => scalar(value),
    }
}

/// Returns the attribute that a field reads: `Some(None)` if the element lacks it, and `None` if the field reads the text.
pub(super) fn attribute(field: &FieldPlan, part: Part<'_>) -> Option<Option<String>> {
    let Part::Element(element) = part else { return None };
    match &field.attribute {
        Some(name) => Some(element.attr(name).map(fold)),
        None if field.kind == FieldKind::Url => {
            element.attr("href").or_else(|| element.attr("src")).map(fold).map(Some)
        }
        None => None,
    }
}

/// Returns each match of the field's pattern: its first group that has matched, or else the whole match. Without a pattern,
/// returns the whole text.
fn cuts<'t>(field: &'t FieldPlan, text: &'t str) -> Box<dyn Iterator<Item = &'t str> + 't> {
    let Some(regex) = &field.regex else { return Box::new(std::iter::once(text)) };
    let cut = |groups: regex::Captures<'t>| groups.iter().skip(1).flatten().next().or_else(|| groups.get(0));
    Box::new(regex.captures_iter(text).filter_map(cut).map(|cut| cut.as_str()))
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Reads a number, a text, or an object with an amount and a currency.
fn price_in(value: &Value, locale: &Locale<'_>) -> Option<Reading> {
    let member = |names: [&str; 3]| names.into_iter().find_map(|name| scalar(value.get(name)?));
    let amount = scalar(value).or_else(|| member(["amount", "value", "price"]))?;
    Some(money::from_data(&amount, member(["currency", "currencyCode", "priceCurrency"]).as_deref(), locale))
}
