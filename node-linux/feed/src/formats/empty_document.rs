//! Recognises JSON and XML without rows. Unlike a text or a workbook, such a list has no headings either.
//!
//! All items of its feed are gone afterwards, so an error message must not pass for one.

use std::io::Read;

use serde_json::Value;
use symphony_model::feed::FeedSettings;

use super::{
    detect::TextFormat,
    names,
    xml::{self, Token},
};

/// Largest document that is examined, in bytes.
const SIZE_MAX: u64 = 64 * 1024;

/// Returns whether a text is a whole document that says that there are no rows.
pub(super) fn is_empty(text: impl Read, format: TextFormat, settings: &FeedSettings) -> bool {
    let text = text.take(SIZE_MAX);
    match format {
        TextFormat::Json => serde_json::from_reader(text).is_ok_and(|json| match settings.named_sheet() {
            Some(name) => has_empty_array(&json, "", &format!("/{}", name.to_lowercase())),
            None => is_only_empty_array(&json),
        }),
        TextFormat::Xml => is_only_root(text),
        TextFormat::Separated | TextFormat::Html | TextFormat::ExcelXml | TextFormat::FlatOds => false,
    }
}

/// Returns whether the value at a path has an empty array whose path ends with `wanted`.
fn has_empty_array(value: &Value, path: &str, wanted: &str) -> bool {
    match value {
        Value::Array(rows) => rows.is_empty() && path.to_lowercase().ends_with(wanted),
        Value::Object(members) => {
            members.iter().any(|(name, member)| has_empty_array(member, &format!("{path}/{name}"), wanted))
        }
        _ => false,
    }
}

/// Returns whether a value is `[]`, or only objects around that, as in `{"alarms": []}`.
fn is_only_empty_array(value: &Value) -> bool {
    match value {
        Value::Array(rows) => rows.is_empty(),
        Value::Object(members) => members.len() == 1 && members.values().all(is_only_empty_array),
        _ => false,
    }
}

/// Returns whether XML is one element without content, such as `<alarms/>`, but not `<error code="503"/>`.
fn is_only_root(text: impl Read) -> bool {
    let mut elements = 0;
    let mut has_message = false;
    let read = xml::read(text, |token| {
        match token {
            Token::Open(name, _) => {
                elements += 1;
                has_message |= names::is_in("error errors fault", &names::plain(name));
            }
            Token::Text(text) => has_message |= !text.trim().is_empty(),
            Token::Close(_) => {}
        }
        Ok(())
    });
    read.is_ok() && elements == 1 && !has_message
}
