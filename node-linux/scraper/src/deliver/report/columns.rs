//! The columns of the CSV report. Money takes two.

use std::collections::BTreeSet;

use serde_json::Value;
use symphony_model::item::Item;
use time::OffsetDateTime;

use super::{Summary, rfc3339};
use crate::extract::as_text;

/// A column of the table.
pub(super) struct Column {
    heading: String,
    source: ColumnSource,
}

enum ColumnSource {
    Id,
    Title,
    Url,
    ScrapedAt,
    Field(String),
    Currency(String),
}

impl Column {
    pub(super) fn heading(&self) -> String {
        inert(&self.heading)
    }

    pub(super) fn cell(&self, item: &Item) -> String {
        match &self.source {
            ColumnSource::Id => inert(&item.id),
            ColumnSource::Title => inert(&item.title),
            ColumnSource::Url => inert(&item.url),
            ColumnSource::ScrapedAt => {
                let at = OffsetDateTime::from_unix_timestamp_nanos(i128::from(item.scraped_at_ms) * 1_000_000);
                at.map(rfc3339).unwrap_or_default()
            }
            ColumnSource::Field(name) => match item.fields.get(name) {
                Some(Value::String(text)) => inert(text),
                Some(Value::Object(money)) => part(money, "amount"),
                Some(list @ Value::Array(_)) => inert(&as_text(list)),
                Some(other) => other.to_string(),
                None => String::new(),
            },
            ColumnSource::Currency(name) => match item.fields.get(name) {
                Some(Value::Object(money)) => part(money, "currency"),
                _ => String::new(),
            },
        }
    }
}

fn part(money: &serde_json::Map<String, Value>, name: &str) -> String {
    money.get(name).and_then(Value::as_str).unwrap_or_default().to_owned()
}

/// Returns the columns. A field with the name of a fixed column gets another heading.
pub(super) fn columns(summary: &Summary) -> Vec<Column> {
    let fixed = [
        ("id", ColumnSource::Id),
        ("title", ColumnSource::Title),
        ("url", ColumnSource::Url),
        ("scraped_at", ColumnSource::ScrapedAt),
    ];
    let mut columns: Vec<Column> =
        fixed.into_iter().map(|(heading, source)| Column { heading: heading.to_owned(), source }).collect();
    let mut taken: BTreeSet<String> = columns.iter().map(|column| column.heading.clone()).collect();
    let mut add = |mut heading: String, source: ColumnSource| {
        while !taken.insert(heading.clone()) {
            heading = format!("field_{heading}");
        }
        columns.push(Column { heading, source });
    };
    for (name, is_money) in summary.fields() {
        add(name.to_owned(), ColumnSource::Field(name.to_owned()));
        if is_money {
            add(format!("{name}_currency"), ColumnSource::Currency(name.to_owned()));
        }
    }
    columns
}

/// Puts an apostrophe before each part of a text that a spreadsheet would read as a formula.
///
/// A spreadsheet that expects another separator than the comma does not see the quotes around a cell. It starts a new
/// cell after each such separator and each line break.
fn inert(text: &str) -> String {
    let mut marked = String::with_capacity(text.len());
    for part in text.split_inclusive([';', '\t', '\r', '\n']) {
        let start = part.trim_start_matches(|char: char| char == '"' || char.is_whitespace());
        if start.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) {
            marked.push('\'');
        }
        marked.push_str(part);
    }
    marked
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_separator_starts_a_formula() {
        for (text, expected) in [
            ("a;=2+2;b", "a;'=2+2;b"),
            ("a;\"=2+2\"", "a;'\"=2+2\""),
            (" =1\t@2\r\n+3; -4", "' =1\t'@2\r\n'+3;' -4"),
            ("＝1", "'＝1"),
            ("red; green, 2+2=4;", "red; green, 2+2=4;"),
        ] {
            assert_eq!(inert(text), expected);
        }
    }
}
