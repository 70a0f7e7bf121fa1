//! Turns the members of an object into cells.

use std::fmt;

use serde::de::{self, Deserializer as _, MapAccess};
use serde_json::{Number, Value, value::RawValue};
use symphony_model::{item::Money, table::as_text};

use crate::{
    cell::{COLUMNS_MAX, Cell},
    formats::workbook::plain_number,
    values::money::sign_of,
};

/// Most objects around a member with a column of its own. A deeper object stays a text of JSON, as each array does.
const DEPTH_MAX: usize = 4;

/// Longest name of a member in a heading, in characters.
const NAME_LEN_MAX: usize = 100;

/// Longest object that may be money, in bytes.
const MONEY_SIZE_MAX: usize = 256;

/// The members of Google's type for money, whose amount has two parts.
const SPLIT_MONEY: [&str; 4] = ["currencyCode", "currency_code", "units", "nanos"];

/// The heading and the cell of a member.
pub(super) type Member = (String, Cell);

/// Returns the path of a member, such as `data/products`.
pub(super) fn path_to(parent: &str, name: &str) -> String {
    let separator = if parent.is_empty() { "" } else { "/" };
    format!("{parent}{separator}{name:.NAME_LEN_MAX$}")
}

/// Returns whether a name from the settings is a path, or the end of it.
pub(super) fn is_named(path: &str, name: &str) -> bool {
    format!("/{path}").to_lowercase().ends_with(&format!("/{name}").to_lowercase())
}

/// Returns the elements of a cell that holds an array.
pub(super) fn elements(cell: &Cell) -> Option<Vec<&RawValue>> {
    serde_json::from_str(cell.exact.as_deref().and_then(Value::as_str).unwrap_or(&cell.text)).ok()
}

/// Returns the heading and the cell of each member, or more than [`COLUMNS_MAX`] of them. Returns none for anything but
/// a valid object with different headings.
pub(super) fn cells(record: &str) -> Option<Vec<Member>> {
    let mut cells = Vec::new();
    add_members(record, "", 1, &mut cells)?;
    let mut headings: Vec<_> = cells.iter().map(|(heading, _)| (heading.len(), heading)).collect();
    headings.sort_unstable();
    headings.dedup();
    (headings.len() == cells.len()).then_some(cells)
}

fn add_members(object: &str, prefix: &str, depth: usize, cells: &mut Vec<Member>) -> Option<()> {
    let mut parser = serde_json::Deserializer::from_str(object);
    let members = parser.deserialize_map(InOrder).ok()?;
    parser.end().ok()?;

    cells.reserve(members.len().min(COLUMNS_MAX));
    for (name, value) in members {
        let is_whole = prefix.is_empty() && name.len() <= NAME_LEN_MAX;
        let heading = if is_whole { name } else { format!("{prefix}{name:.NAME_LEN_MAX$}") };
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
    // A text without escapes needs no parser.
    if let Some(string) = json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).filter(|it| !it.contains('\\'))
    {
        return Some(text(string));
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
    let Money { amount, currency } = Money::of(&value).or_else(|| split_money(&value))?;
    let cell = match sign_of(&Cell::from_text(&currency)).filter(|_| amount.parse::<Number>().is_ok()) {
        Some(sign) => Cell { text: amount, is_number: true, sign: Some(sign), ..Cell::default() },
        None => Cell::from_text(&format!("{amount} {currency}")),
    };
    // A column without a role keeps this as a text. If it were kept as money, it would become the price of an item that
    // lacks its own.
    let exact = Some(Box::new(as_text(&value).into()));
    Some(Cell { exact, ..cell })
}

/// Reads `{"currencyCode": "EUR", "units": "15", "nanos": 500000000}`. Google leaves out a part that is 0.
fn split_money(value: &Value) -> Option<Money> {
    let members =
        value.as_object().filter(|members| members.keys().all(|name| SPLIT_MONEY.contains(&name.as_str())))?;
    let currency = members.get("currencyCode").or(members.get("currency_code"))?.as_str()?;
    let part = |name| match members.get(name) {
        None => Some(0),
        Some(part) => part.as_i64().or_else(|| part.as_str()?.parse().ok()),
    };
    let micros = part("units")?.checked_mul(1_000_000)?.checked_add(part("nanos")? / 1000)?;
    (members.len() > 1).then(|| Money::of_micros(micros, currency.to_owned()))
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
