//! Tells a change of a source from a change in how it is read.
//!
//! A reader is the code that turns pages or price lists into items. Its version rises with each release.
//!
//! The first reading of a source by a new version tells these differences apart:
//!
//! | difference | in the history | alert |
//! |---|---|---|
//! | anything in a source that is known to be unchanged | correction | none |
//! | a further field of an item, or a further variant of a known product page | correction | none |
//! | another price, stock or value in a source that may have changed | change, with a note | yes, with a note |
//! | a product that the shop or supplier has added | new | yes |
//!
//! A page is unchanged if it has the same bytes. A row of a price list is unchanged if the feed's last list has it too.
//! If retention has deleted that file, the whole list must be the same. A correction is in no summary, and not among
//! the largest falls.

use std::collections::HashMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};

use super::{Change, ChangeKind};
use crate::{
    item::{Money, nested},
    number::{Notation, NumberText, Separator},
    stock,
};

/// Version of the reader of pages. The first summand continues the versions that releases have stored.
pub const PAGE_READER: u32 = 0xb9ad_2345 + PATCH_VERSION;

/// Version of the reader of price lists, counted like [`PAGE_READER`].
pub const LIST_READER: u32 = 0x188b_1370 + PATCH_VERSION;

/// The last number of Symphony's version, which each release raises.
const PATCH_VERSION: u32 = match u32::from_str_radix(env!("CARGO_PKG_VERSION_PATCH"), 10) {
    Ok(number) => number,
    Err(_) => panic!("cargo sets a number"),
};

/// How a state of an item was read. It is the optional member `reading` of a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ItemReading {
    /// Set if another version has read the source before: `reader` if the source is the same. Any other text, such as
    /// `unknown`, says that the source may have changed too.
    #[schemars(with = "Option<String>")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
    /// Whether the scraper could not compare the item with the database.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uncompared: bool,
    /// Whether the same values on another page are no change, as in a list.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_move: bool,
}

/// Why an item differs from the state that another version has read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The source is the same, or the item is a newly recognised variant.
    Reader,
    /// The source may have changed, too.
    #[serde(other)]
    Unknown,
}

impl ItemReading {
    /// Returns whether there is nothing to tell.
    pub fn is_plain(&self) -> bool {
        *self == Self::default()
    }

    /// Marks a change as a correction, or as possibly due to the new reading, if another version has read the source
    /// before. Returns none if the item has only moved to another page of its list.
    pub(crate) fn judge(self, mut change: Change) -> Option<Change> {
        let is_changed = change.kind == ChangeKind::Changed;
        if self.may_move && is_changed && change.values.old_url.is_some() && change.values.fields.is_empty() {
            return None;
        }

        let Some(cause) = self.cause else { return Some(change) };
        // An item remembers "sold out" while its stock is unknown. It may have returned long before this reading.
        let stock_fields = || stock::FIELDS.iter().filter_map(|name| change.values.fields.get(*name));
        if is_changed && stock_fields().next().is_some() && stock_fields().all(|field| field.old.is_none()) {
            change.values.old_stock = None;
        }

        // An item that is tracked again returns because a user wants it.
        let is_by_reader = cause == Cause::Reader && !change.values.retired;
        change.values.correction = is_by_reader || (is_changed && !without_recognised(&change).values.differ());
        change.values.reading_changed = !change.values.correction;
        Some(change)
    }
}

/// Reads from a scraper's notes about a site under which ids its moved items are stored, by the ids of their new addresses.
pub fn stored_ids(notes: &str) -> HashMap<String, String> {
    #[derive(Default, Deserialize)]
    struct SiteNotes {
        items: HashMap<String, Hint>,
    }
    #[derive(Deserialize)]
    struct Hint {
        alias: Option<String>,
    }
    let notes: SiteNotes = serde_json::from_str(notes).unwrap_or_default();
    notes.items.into_iter().filter_map(|(id, hint)| Some((hint.alias?, id))).collect()
}

/// Returns a change of a known item without the values that the earlier version has not recognised.
pub(crate) fn without_recognised(change: &Change) -> Change {
    let mut change = change.clone();
    if change.kind != ChangeKind::Changed {
        return change;
    }

    let values = &mut change.values;
    let has_other_stock = values.old_stock.zip(values.stock).is_some_and(|(old, new)| old != new);
    // Many shops show a price only while the item is in stock.
    let has_other_price = values.prices().is_some() || (has_other_stock && values.old_price.is_none());
    values.fields.retain(|name, field| {
        let is_stock = stock::FIELDS.contains(&name.as_str());
        // A field that appears is taken as newly recognised, and is dropped, unless it brings another stock or price.
        match (&field.old, &field.new) {
            (None, Some(_)) if is_stock => has_other_stock,
            (None, Some(new)) => has_other_price && values.price.is_some() && Money::of(new) == values.price,
            // A phrase that is now understood moves from `stock` to `availability`.
            (Some(_), None) if is_stock => has_other_stock || values.stock.is_none(),
            (Some(old), Some(new)) if has_gained_its_unit(old, new) => is_stock && has_other_stock,
            // Release 0.2.4 has read the stock with the separator of the prices, and stored `12.500` kg as 12500.
            (Some(Value::Number(old)), Some(new)) if is_stock => has_other_stock || !is_misread_count(old, new),
            _ => true,
        }
    });
    values.old_stock = values.old_stock.or(values.stock);
    if !has_other_price {
        values.old_price.clone_from(&values.price);
        values.undercuts.clear();
        values.undercut_by.clear();
    }
    change
}

/// Returns whether two values can be the same cell. Release 0.2.7 has stored `12 kg` as 12, and a workbook's `95%` as 0.95.
fn has_gained_its_unit(old: &Value, new: &Value) -> bool {
    let has_unit = |value: &Value| value.as_str().is_some_and(|text| !Notation::split(text).unit.is_empty());
    let Some(cell) = new.as_str().filter(|_| has_unit(new) && !has_unit(old)).map(Notation::split) else {
        return false;
    };
    let Some((old, new)) = nested::written_number(old).zip(nested::written_number(new)) else { return false };

    // A percentage is rounded to the places that it shows.
    let places = cell.number.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    let rounding = 0.5 / 10_f64.powi(places.try_into().unwrap_or(i32::MAX));
    old.total_cmp(&new).is_eq() || (cell.unit == "%" && (old * 100.0 - new).abs() <= rounding)
}

/// Returns whether a count and a new stock can be the same cell, read with the two decimal separators.
fn is_misread_count(count: &Number, stock: &Value) -> bool {
    let Some(count) = count.as_i64() else { return false };
    if let Some(pieces) = stock.as_i64() {
        // `12.000` is a whole number with either separator.
        return count.checked_mul(1000) == Some(pieces) || pieces.checked_mul(1000) == Some(count);
    }

    let Some(cell) = stock.as_str() else { return false };
    let without_unit = || NumberText::parse(cell.trim_end_matches(|char: char| !char.is_ascii_digit()));
    let Some(number) = NumberText::parse(cell).or_else(without_unit).filter(NumberText::is_ambiguous) else {
        return false;
    };
    [Separator::Point, Separator::Comma]
        .into_iter()
        .any(|decimal| number.to_json(Some(decimal)) == Some(count.to_string()))
}
