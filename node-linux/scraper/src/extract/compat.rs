//! Reads keys as release 0.1 does. An id is a hash of the key, so a key that is read correctly today would otherwise
//! give a stored item another id.

use encoding_rs::{Encoding, UTF_8};
use symphony_config::FieldKind;
use symphony_extract::{number, text::released_text_of};

use super::{
    as_text,
    document::Part,
    fields::{FieldReader, attribute},
};
use crate::{fetch::client::FetchedPage, plan::FieldPlan};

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

/// Returns the encoding of the byte order mark, the first `charset` in the media type or in 1024 bytes, or UTF-8.
pub(super) fn released_encoding(page: &FetchedPage) -> &'static Encoding {
    let label_in = |text: &str| {
        let lower = text.to_ascii_lowercase();
        let after = lower.split_once("charset")?.1.trim_start().strip_prefix('=')?;
        let label = after.trim_start().trim_start_matches(['"', '\'']).chars();
        let label: String = label.take_while(|c| c.is_ascii_alphanumeric() || "-_:.".contains(*c)).collect();
        (!label.is_empty()).then_some(label)
    };
    let head = || String::from_utf8_lossy(page.body.get(..1024).unwrap_or(&page.body));
    let label = page.content_type.as_deref().and_then(label_in).or_else(|| label_in(&head()));
    let marked = Encoding::for_bom(&page.body).map(|(encoding, _)| encoding);
    marked.or_else(|| Encoding::for_label(label?.as_bytes())).unwrap_or(UTF_8)
}
