//! Reads keys as release 0.1 does. An id is a hash of the key, so a key that is read correctly today would otherwise
//! give a stored item another id.

use symphony_config::FieldKind;
use symphony_extract::{number, text::released_text_of};

use super::{
    as_text,
    document::Part,
    fields::{FieldReader, attribute},
};
use crate::plan::FieldPlan;

/// Returns the keys that the release may have read from this field of an item.
pub(super) fn released_keys<'a>(reader: &FieldReader<'a>, field: &'a FieldPlan, item: Part<'a>) -> Vec<String> {
    let document = reader.document;
    let key = reader.matches(field, item).find_map(|part| {
        let Part::Element(element) = part else { return None };
        let text = attribute(field, part).unwrap_or_else(|| Some(released_text_of(element)));
        let text = text.filter(|text| !text.is_empty())?;
        match field.kind {
            FieldKind::Text => Some(text),
            FieldKind::Url => document.base.join(&text).ok().map(String::from),
            FieldKind::Number => number::from_text(&text, reader.locale).as_ref().map(as_text),
            FieldKind::Money => None,
        }
    });
    let garble = |key: &String| document.released_encoding.decode(&document.encoding.encode(key).0).0.into_owned();
    let garbled = key.as_ref().filter(|_| document.released_encoding != document.encoding).map(garble);
    // It takes the dot in `No.12` for a decimal point, and the dash in `Size - 12` for a minus.
    let misread = |key: &String| [format!("0.{}", key.trim_end_matches('0')), format!("-{key}")];
    let misread = key.as_ref().filter(|_| field.kind == FieldKind::Number).map(misread);
    key.into_iter().chain(garbled).chain(misread.into_iter().flatten()).collect()
}
