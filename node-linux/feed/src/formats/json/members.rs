//! Turns the members of an object into cells.

use std::{collections::HashSet, fmt};

use serde::de::{self, Deserializer as _, MapAccess};
use serde_json::{Number, Value, value::RawValue};
use symphony_model::{item::Money, table::as_text};

use crate::{
    cell::{COLUMNS_MAX, Cell},
    formats::workbook::plain_number,
    values::price::sign_of,
};

/// Most objects around a member with a column of its own. A deeper object stays a text of JSON, as each array does.
const DEPTH_MAX: usize = 4;

/// Longest name of a member in a heading, in characters.
const NAME_LEN_MAX: usize = 100;

/// Longest object that may be money, in bytes.
const MONEY_SIZE_MAX: usize = 256;

/// Returns the heading and the cell of each member, or more than [`COLUMNS_MAX`] of them. Returns none for anything but
/// a valid object with different headings.
pub(super) fn cells(record: &str) -> Option<Vec<(String, Cell)>> {
    let mut cells = Vec::new();
    add_members(record, "", 1, &mut cells)?;
    let headings: HashSet<_> = cells.iter().map(|(heading, _)| heading).collect();
    (headings.len() == cells.len()).then_some(cells)
}

fn add_members(object: &str, prefix: &str, depth: usize, cells: &mut Vec<(String, Cell)>) -> Option<()> {
    let mut parser = serde_json::Deserializer::from_str(object);
    let members = parser.deserialize_map(InOrder).ok()?;
    parser.end().ok()?;

    for (name, value) in members {
        let heading = format!("{prefix}{name:.NAME_LEN_MAX$}");
        let json = value.get();
        if cells.len() > COLUMNS_MAX {
            break;
        } else if let Some(cell) = money(json) {
            cells.push((heading, cell));
        } else if json.starts_with('{') && depth < DEPTH_MAX {
            add_members(json, &format!("{heading}/"), depth + 1, cells)?;
        } else {
            cells.push((heading, cell(json)?));
        }
    }
    Some(())
}

fn cell(json: &str) -> Option<Cell> {
    if json.starts_with(['{', '[']) {
        return Some(text(&without_layout(json)));
    }
    Some(match serde_json::from_str(json).ok()? {
        Value::Null => Cell::default(),
        Value::String(string) => text(&string),
        // An integer beyond 64 bits keeps its digits only as a text.
        Value::Number(number) if number.is_f64() && !json.contains(['.', 'e', 'E']) => text(json),
        Value::Number(number) => {
            let text = number.as_f64().filter(|_| number.is_f64()).map_or_else(|| json.to_owned(), plain_number);
            Cell { text, is_number: true, exact: Some(Box::new(number.into())), ..Cell::default() }
        }
        other => Cell { exact: Some(Box::new(other)), ..Cell::from_text(json) },
    })
}

/// Removes the spaces outside strings, so that another indentation is no change. Parsing could round long numbers.
fn without_layout(json: &str) -> String {
    let mut is_in_string = false;
    let mut is_escaped = false;
    let stays = |char: &char| {
        is_in_string ^= *char == '"' && !is_escaped;
        is_escaped = *char == '\\' && !is_escaped;
        is_in_string || !char.is_whitespace()
    };
    json.chars().filter(stays).collect()
}

fn text(text: &str) -> Cell {
    let cell = Cell::from_text(text);
    // No database stores U+0000.
    let exact = (cell.text != text).then(|| Box::new(text.replace('\0', "\u{fffd}").into()));
    Cell { exact, ..cell }
}

/// Reads `{"amount": 15.5, "currency": "EUR"}` as one cell.
fn money(json: &str) -> Option<Cell> {
    if !json.starts_with('{') || json.len() > MONEY_SIZE_MAX {
        return None;
    }
    let value = serde_json::from_str(json).ok()?;
    let Money { amount, currency } = Money::of(&value)?;
    let cell = match sign_of(&Cell::from_text(&currency)).filter(|_| amount.parse::<Number>().is_ok()) {
        Some(sign) => Cell { text: amount, is_number: true, sign: Some(sign), ..Cell::default() },
        None => Cell::from_text(&format!("{amount} {currency}")),
    };
    // As money, such a field would become the price of an item whose own one is missing.
    let exact = Some(Box::new(as_text(&value).into()));
    Some(Cell { exact, ..cell })
}

/// Reads the members of an object in their order.
struct InOrder;

impl<'de> de::Visitor<'de> for InOrder {
    type Value = Vec<(String, &'de RawValue)>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        std::iter::from_fn(|| members.next_entry().transpose()).collect()
    }
}
