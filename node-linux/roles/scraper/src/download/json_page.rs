//! Finds the arrays in a page of JSON, and the statements around them.
//!
//! A *statement* is a value outside the arrays, which may tell of further pages. In
//! `{"meta": {"total": 25}, "items": […]}`, the array `items` has the rows, and `meta/total` is a statement. The module
//! `paging` interprets the statements.

use std::fmt;

use serde::de::{self, Deserializer as _, MapAccess, SeqAccess};
use serde_json::{Value, value::RawValue};

use super::{
    list_page::{Part, Structure},
    row_count::{RowCount, is_product},
    seen_rows::SeenRows,
};

/// Most objects around an array, as in the reader of lists.
const DEPTH_MAX: usize = 8;

/// Most members of an object, and most arrays of a page. An object with more holds products by their keys, and is no
/// wrapper around the rows.
const MEMBERS_MAX: usize = 1000;

/// Longest text or array of links that is examined, in bytes.
const STATEMENT_SIZE_MAX: usize = 16 << 10;

/// Returns none unless the text is one valid document with an array.
pub(super) fn parse(text: &[u8], seen: &mut SeenRows) -> Option<Structure> {
    let document: &RawValue = serde_json::from_slice(text).ok()?;
    let mut walk = Walk { text, seen, structure: Structure::default() };
    walk.add("", 0, document.get())?;
    Some(walk.structure).filter(|structure| !structure.parts.is_empty())
}

/// Returns none unless the first line is an object.
pub(super) fn parse_lines(text: &[u8], seen: &mut SeenRows) -> Option<Structure> {
    first_names(text.split(|byte| *byte == b'\n').next()?)?;
    let lines = text.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty());
    Some(Structure {
        parts: vec![Part { name: Vec::new(), range: 0..text.len() }],
        rows: RowCount::from_lines(lines, seen),
        ..Structure::default()
    })
}

/// Returns the names of the members of the first row; none unless that is an object.
pub(super) fn first_names(rows: &[u8]) -> Option<Vec<String>> {
    let members = serde_json::Deserializer::from_slice(rows).deserialize_map(FewMembers).ok()?;
    Some(members.into_iter().map(|(name, _)| name).collect())
}

/// A walk through the values of a page.
struct Walk<'a> {
    text: &'a [u8],
    seen: &'a mut SeenRows,
    structure: Structure,
}

/// Whether an array is within another one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    Outermost,
    Nested,
}

/// The number of elements in an array.
#[derive(Default)]
struct Elements {
    new: usize,
    /// Those that an earlier page had.
    repeated: usize,
}

impl Walk<'_> {
    /// Adds a value, which is a part of `text`.
    fn add(&mut self, path: &str, depth: usize, json: &str) -> Option<()> {
        let is_small = json.len() <= STATEMENT_SIZE_MAX;
        if json.starts_with('{') && depth < DEPTH_MAX {
            for (name, value) in members(json).unwrap_or_default() {
                let path = if path.is_empty() { name } else { format!("{path}/{name}") };
                self.add(&path, depth + 1, value.get())?;
            }
        } else if json.starts_with('[') && path.to_ascii_lowercase().ends_with("links") && is_small {
            for link in serde_json::from_str::<Vec<Value>>(json).ok()? {
                let member = |name| link.get(name).and_then(Value::as_str);
                if let (Some("next"), Some(target)) = (member("rel"), member("href")) {
                    self.structure.paging.note("links/next", target);
                }
            }
        } else if json.starts_with('[') {
            self.add_part(path, depth, json)?;
        } else if is_small {
            self.structure.paging.note(path, &serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()));
        }
        (self.structure.parts.len() <= MEMBERS_MAX).then_some(())
    }

    /// Adds an array that is within no other array.
    fn add_part(&mut self, path: &str, depth: usize, array: &str) -> Option<()> {
        let elements = self.count_array(path.rsplit('/').next()?, depth, array, Level::Outermost)?;
        let Structure { parts, rows, .. } = &mut self.structure;
        // The array with the most bytes has the rows. Another one, such as the names of all brands, may be longer.
        if parts.iter().all(|part| part.range.len() < array.len() - 2) {
            rows.outer = elements.new;
            rows.repeated = elements.repeated;
        }
        // `array` is a slice of `text`, so their addresses give its position. The range leaves out the brackets.
        let start = array.as_ptr().addr() - self.text.as_ptr().addr();
        parts.push(Part { name: path.into(), range: start + 1..start + array.len() - 1 });
        Some(())
    }

    /// Counts the objects in an array, and those in their arrays. Returns the number of the elements that may be rows.
    fn count_array(&mut self, name: &str, depth: usize, array: &str, level: Level) -> Option<Elements> {
        let mut elements = Elements::default();
        let mut new_objects = 0;
        let count = EachElement(|element: &str| {
            if level == Level::Nested && !is_object(element) {
                return;
            }
            let has_known_id = id_of(element).is_some_and(|id| self.seen.note_id(name, id));
            // Different products have equal variants, such as `{"size": "S"}`. So equal bytes show a repeat only for a
            // row.
            let is_row = level == Level::Outermost || is_product(name);
            let has_known_bytes = is_row && self.seen.note(name, element.as_bytes());
            if has_known_id || has_known_bytes {
                elements.repeated += 1;
            } else {
                elements.new += 1;
                new_objects += usize::from(is_object(element));
                self.count_within(depth, element);
            }
        });
        serde_json::Deserializer::from_str(array).deserialize_seq(count).ok()?;

        if new_objects > 0 {
            self.structure.rows.add_records(name, Some(depth), new_objects);
        }
        Some(elements)
    }

    fn count_within(&mut self, depth: usize, json: &str) {
        if depth >= DEPTH_MAX || !is_object(json) || !json.contains('[') {
            return;
        }
        for (name, value) in members(json).unwrap_or_default() {
            if value.get().starts_with('[') {
                self.count_array(&name, depth + 1, value.get(), Level::Nested);
            } else {
                self.count_within(depth + 1, value.get());
            }
        }
    }
}

fn is_object(json: &str) -> bool {
    json.starts_with('{')
}

/// Returns the JSON of an object's member `id`, or else of `sku`.
fn id_of(object: &str) -> Option<&str> {
    let members = members(object)?;
    let value = |wanted: &str| members.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|it| it.1.get());
    value("id").or_else(|| value("sku")).filter(|id| !matches!(*id, "null" | "\"\""))
}

fn members(object: &str) -> Option<Vec<(String, &RawValue)>> {
    serde_json::Deserializer::from_str(object).deserialize_map(FewMembers).ok()
}

/// Reads the members of an object in their order. Fails for more than [`MEMBERS_MAX`].
struct FewMembers;

impl<'de> de::Visitor<'de> for FewMembers {
    type Value = Vec<(String, &'de RawValue)>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self::Value, A::Error> {
        let shorten = |(name, value): (String, _)| (format!("{name:.100}"), value);
        std::iter::from_fn(|| members.next_entry().transpose()).take(MEMBERS_MAX).map(|it| it.map(shorten)).collect()
    }
}

/// Passes the text of each element of an array to a function.
struct EachElement<F>(F);

impl<'de, F: FnMut(&str)> de::Visitor<'de> for EachElement<F> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut elements: A) -> Result<(), A::Error> {
        while let Some(element) = elements.next_element::<&RawValue>()? {
            self.0(element.get());
        }
        Ok(())
    }
}
