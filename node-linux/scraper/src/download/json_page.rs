//! Finds the arrays in a page of JSON, and the statements around them.

use std::fmt;

use serde::de::{self, Deserializer as _, MapAccess, SeqAccess};
use serde_json::{Value, value::RawValue};

use super::{
    list_page::{Part, Structure},
    row_count::RowCount,
};

/// Most objects around an array, as in the reader of lists.
const DEPTH_MAX: usize = 8;

/// Most members of an object, and most arrays of a page. More are products, and no envelope.
const MEMBERS_MAX: usize = 1000;

/// Longest text or array of links that is examined, in bytes.
const STATEMENT_SIZE_MAX: usize = 16 << 10;

/// Returns none unless the text is one valid document with an array.
pub(super) fn parse(text: &[u8]) -> Option<Structure> {
    let document: &RawValue = serde_json::from_slice(text).ok()?;
    let mut structure = Structure::default();
    add(&mut structure, text, "", 0, document.get())?;
    Some(structure).filter(|structure| !structure.parts.is_empty())
}

/// Returns none unless the first line is an object.
pub(super) fn parse_lines(text: &[u8]) -> Option<Structure> {
    first_names(text.split(|byte| *byte == b'\n').next()?)?;
    let rows = text.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty()).count();
    Some(Structure {
        parts: vec![Part { name: Vec::new(), range: 0..text.len() }],
        rows: RowCount::new(rows),
        ..Structure::default()
    })
}

/// Returns the names of the members of the first row; none unless that is an object.
pub(super) fn first_names(rows: &[u8]) -> Option<Vec<String>> {
    let members = serde_json::Deserializer::from_slice(rows).deserialize_map(FewMembers).ok()?;
    Some(members.into_iter().map(|(name, _)| name).collect())
}

/// Adds a value, which is a part of `text`.
fn add(structure: &mut Structure, text: &[u8], path: &str, depth: usize, json: &str) -> Option<()> {
    if json.starts_with('{') && depth < DEPTH_MAX {
        for (name, value) in members(json).unwrap_or_default() {
            let path = if path.is_empty() { name } else { format!("{path}/{name}") };
            add(structure, text, &path, depth + 1, value.get())?;
        }
    } else if json.starts_with('[') && path.to_ascii_lowercase().ends_with("links") && json.len() <= STATEMENT_SIZE_MAX
    {
        for link in serde_json::from_str::<Vec<Value>>(json).ok()? {
            let member = |name| link.get(name).and_then(Value::as_str);
            if let (Some("next"), Some(target)) = (member("rel"), member("href")) {
                structure.paging.note("links/next", target);
            }
        }
    } else if json.starts_with('[') {
        let len = count_array(&mut structure.rows, path.rsplit('/').next()?, depth, json)?;
        // The array with the most bytes has the rows. Another one, such as the names of all brands, may be longer.
        if structure.parts.iter().all(|part| part.range.len() < json.len() - 2) {
            structure.rows.outer = len;
        }
        let start = json.as_ptr().addr() - text.as_ptr().addr();
        structure.parts.push(Part { name: path.into(), range: start + 1..start + json.len() - 1 });
    } else if json.len() <= STATEMENT_SIZE_MAX {
        structure.paging.note(path, &serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()));
    }
    (structure.parts.len() <= MEMBERS_MAX).then_some(())
}

/// Counts the objects in an array, and those in their arrays. Returns the length of the array.
fn count_array(rows: &mut RowCount, name: &str, depth: usize, array: &str) -> Option<usize> {
    let mut len = 0;
    let mut objects = 0;
    let count = EachElement(|element: &str| {
        len += 1;
        objects += usize::from(element.starts_with('{'));
        count_within(rows, depth, element);
    });
    serde_json::Deserializer::from_str(array).deserialize_seq(count).ok()?;

    if objects > 0 {
        rows.add_records(name, Some(depth), objects);
    }
    Some(len)
}

fn count_within(rows: &mut RowCount, depth: usize, json: &str) {
    if depth >= DEPTH_MAX || !json.starts_with('{') || !json.contains('[') {
        return;
    }
    for (name, value) in members(json).unwrap_or_default() {
        if value.get().starts_with('[') {
            count_array(rows, &name, depth + 1, value.get());
        } else {
            count_within(rows, depth + 1, value.get());
        }
    }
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
