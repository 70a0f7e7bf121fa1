//! A change in one line, such as "Cellar: temperature 28 → 31.5 (above 30)".
//!
//! This file has the words for any record. An application adds its own by a [`Phrasing`]. `doubts` has the warnings of the code
//! that reads pages and tables.

mod doubts;

use std::{collections::BTreeMap, fmt};

use serde_json::Value;
use symphony_model::{
    alert::{NumberLimit, Recipients, record::ShortFields},
    change::{Change, ChangeKind, ChangedValues, ValueChange},
    item::{self, Money},
};

use crate::{
    Phrasing,
    text::{format_money, short_line},
};

/// Longest title, in characters.
const TITLE_LEN_MAX: usize = 80;
/// Longest value of a field, in characters.
pub const VALUE_LEN_MAX: usize = 40;

/// Number of parts beyond which further changed fields are only counted. A part is a phrase of a description, such as
/// "temperature 28 → 31.5". A line also names at most this many crossed limits, amounts and doubts.
const PARTS_MAX: usize = 4;

/// A change in words.
pub struct Line<'a> {
    /// The change.
    pub change: &'a Change,
    /// The receiver of the alert, with the limits that its rules have set.
    pub recipients: &'a Recipients,
    phrasing: &'a dyn Phrasing,
}

impl<'a> Line<'a> {
    /// Returns the line of a change, for the rules of these recipients.
    pub fn new(change: &'a Change, recipients: &'a Recipients, phrasing: &'a dyn Phrasing) -> Self {
        Self { change, recipients, phrasing }
    }

    /// Returns the title of the item, or else its URL or its id.
    pub fn title(&self) -> String {
        let ChangedValues { title, url, .. } = &self.change.values;
        short_line(item::label(title, url, &self.change.item_id), TITLE_LEN_MAX)
    }

    /// Returns what has happened to the item, the most important part first.
    pub fn description(&self) -> String {
        let mut parts = self.phrasing.first_parts(self).unwrap_or_else(|| self.first_parts());

        match self.change.kind {
            ChangeKind::Gone => {}
            // All fields of a new item count as changed, so the line names only those that a rule has asked about.
            ChangeKind::New => parts.extend(self.crossings()),
            ChangeKind::Changed | ChangeKind::Back => {
                parts.extend(self.crossings());
                self.add_other_changes(&mut parts);
            }
        }

        let mut description = parts.join(", ");
        doubts::append(&mut description, self.change);
        description
    }

    /// Returns name and value of the fields of the item's `record`, without the price that the description has.
    pub(crate) fn other_fields(&self, record: &ShortFields) -> Vec<(String, String)> {
        let is_price = |name: &str| name == item::kind::PRICE && self.change.values.price.is_some();
        let one_line = |text: &str| short_line(text, TITLE_LEN_MAX);
        let others = record.iter().filter(|(name, _)| !is_price(name));
        others.map(|(name, value)| (one_line(name), one_line(&format_value(Some(value))))).collect()
    }

    /// Returns the parts with which the description of a record begins.
    fn first_parts(&self) -> Vec<String> {
        match self.change.kind {
            ChangeKind::New => {
                let mut parts = vec!["new".to_owned()];
                parts.extend(self.amounts());
                parts
            }
            ChangeKind::Gone => vec!["gone".to_owned()],
            ChangeKind::Back => vec!["back".to_owned()],
            ChangeKind::Changed => Vec::new(),
        }
    }

    /// Returns the amounts of money in a new item, such as "discount €5, total €120".
    pub fn amounts(&self) -> Option<String> {
        let fields = self.change.values.fields.iter();
        let money_fields = fields.filter(|(_, field)| field.new.as_ref().and_then(Money::of).is_some());
        let amounts: Vec<_> = money_fields.map(|(name, field)| describe_field(name, field.new.as_ref())).collect();

        // No amount is the main one, so the line names either all of them or none.
        if amounts.is_empty() || amounts.len() > PARTS_MAX {
            return None;
        }
        // A crossed limit takes the place of the amounts.
        self.crossings().is_empty().then(|| amounts.join(", "))
    }

    /// Returns the limits of the recipients' rules that the change has crossed.
    fn crossed_limits(&self) -> impl Iterator<Item = &NumberLimit> {
        self.recipients.limits.iter().filter(|limit| limit.is_crossed_by(&self.change.values))
    }

    /// Returns a part for each number that has crossed a limit, such as "temperature 28 → 31.5 (above 30)".
    fn crossings(&self) -> Vec<String> {
        // A number may cross the limits of several rules at once.
        let mut limits_by_path: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for limit in self.crossed_limits() {
            limits_by_path.entry(&limit.field).or_default().push(limit.words());
        }

        let crossing = |(path, limits): (&str, Vec<_>)| {
            let field = self.change.values.field(path)?;
            // An item that is new or back shows its first number alone. If a present item gains the field, that is a
            // change, and the line says that the number was missing.
            let is_first_value = self.change.kind != ChangeKind::Changed && field.old.is_none();
            let number = if is_first_value { describe_field(path, field.new) } else { describe_change(path, field) };
            Some(format!("{number} ({})", limits.join(", ")))
        };
        limits_by_path.into_iter().filter_map(crossing).take(PARTS_MAX).collect()
    }

    /// Adds the changes that `parts` do not mention yet. Those that do not fit are counted, as in "and 2 more fields".
    fn add_other_changes(&self, parts: &mut Vec<String>) {
        let values = &self.change.values;
        // The parts so far always stay. One more place is needed for the count.
        let parts_before_count = parts.len().max(PARTS_MAX - 1);

        if let Some(old_title) = &values.old_title {
            parts.push(format!("renamed from “{}”", short_line(old_title, TITLE_LEN_MAX)));
        }
        for (path, field) in values.differences() {
            if !self.is_mentioned(&path, field) {
                parts.push(describe_change(&path, field));
            }
        }
        if values.old_url.is_some() {
            parts.push("new address".to_owned());
        }

        // A single further part takes no more room than its count would.
        if parts.len() > parts_before_count + 1 {
            let left_out = parts.len() - parts_before_count;
            parts.truncate(parts_before_count);
            parts.push(format!("and {left_out} more fields"));
        }
    }

    /// Returns whether another part of the description covers the change of a field.
    fn is_mentioned(&self, path: &str, field: ValueChange<'_>) -> bool {
        let values = &self.change.values;
        // The title often comes from a field, such as `name`. "renamed from …" covers that field.
        let is_title = values.old_title.is_some() && field.old.and_then(Value::as_str) == values.old_title.as_deref();

        is_title
            || self.phrasing.mentions(values, path, field)
            || self.crossed_limits().any(|limit| limit.field == path)
    }
}

impl fmt::Display for Line<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.title(), self.description())
    }
}

/// Returns a field with its old and its new value, such as "temperature 28 → 31.5".
fn describe_change(path: &str, field: ValueChange<'_>) -> String {
    let path = short_line(path, VALUE_LEN_MAX);
    let old = short_value(field.old);
    let new = short_value(field.new);

    // Long values may differ only in the part that is cut off.
    if old == new { format!("{path} has changed") } else { format!("{path} {old} → {new}") }
}

/// Returns a field with its value, such as "temperature 31.5".
fn describe_field(path: &str, value: Option<&Value>) -> String {
    format!("{} {}", short_line(path, VALUE_LEN_MAX), short_value(value))
}

fn short_value(value: Option<&Value>) -> String {
    short_line(&format_value(value), VALUE_LEN_MAX)
}

/// Returns a value for people: a text without quotation marks, an array as "a / b", and money as "€5".
fn format_value(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => "none".to_owned(),
        Some(Value::String(text)) => text.clone(),
        Some(Value::Array(values)) => {
            let elements: Vec<_> = values.iter().map(|value| format_value(Some(value))).collect();
            elements.join(" / ")
        }
        Some(value) => match Money::of(value) {
            Some(money) => format_money(&money),
            None => value.to_string(),
        },
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;
    use symphony_model::item::Item;

    use super::*;

    pub(crate) fn change(kind: ChangeKind, title: &str, old: Value, new: Value) -> Change {
        let item = |fields| {
            let url = "https://shop.example/oak";
            let item =
                json!({"id": "a 1", "site": "shop", "url": url, "title": title, "fields": fields, "scraped_at_ms": 1});
            serde_json::from_value::<Item>(item).unwrap()
        };
        let values = ChangedValues::between((kind != ChangeKind::New).then_some(&item(old)), &item(new));
        Change { id: 1, kind, item_id: "a 1".into(), site: "shop".into(), at_ms: 1, stored_at_ms: 1, values }
    }

    #[test]
    fn a_record_is_described_by_its_own_fields_and_the_limits_that_it_crosses() {
        use ChangeKind::{Back, Changed, New};
        let euros = |text: &str| json!(text.parse::<Money>().unwrap());
        let order = |discount| json!({"total": euros("€120"), "discount": euros(discount)});
        let air = |heat: f64| json!({"a": heat, "b": heat, "c": heat, "d": heat, "room": {"heat": heat, "floor": 2}});
        let recipients = Recipients { limits: vec!["room.heat above 30".parse().unwrap()], ..Recipients::default() };
        for (kind, old, new, description) in [
            (New, json!({}), order("€5"), "new, discount €5, total €120"),
            (Changed, order("€5"), order("€2"), "discount €5 → €2"),
            (New, json!({}), json!({"refund": euros("€5")}), "new, refund €5"),
            (Back, order("€5"), order("€5"), "back"),
            (New, json!({}), json!({"available": false}), "new"),
            (Changed, json!({"available": false}), json!({"available": true}), "available false → true"),
            (Changed, json!({"pay": {"by": 1, "state": "open"}}), json!({"pay": {"by": 1}}), "pay.state open → none"),
            (New, json!({}), air(31.5), "new, room.heat 31.5 (above 30)"),
            (
                Changed,
                air(1.5),
                air(31.5),
                "room.heat 1.5 → 31.5 (above 30), a 1.5 → 31.5, b 1.5 → 31.5, and 2 more fields",
            ),
        ] {
            assert_eq!(
                Line::new(&change(kind, "Record", old, new), &recipients, &crate::PlainPhrasing).description(),
                description
            );
        }
    }
}
