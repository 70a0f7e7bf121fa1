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

/// Names of what reports a failure.
const ERRORS: &str = "error errors errormessage errorcode fault faults failure exception fehler";

/// Attributes that describe a document, and can be neither a message nor a row.
const DOCUMENT_ATTRIBUTES: &str =
    "schemalocation nonamespaceschemalocation version lang generated created updated exported date timestamp";

/// Attributes that count the rows.
const COUNTS: &str = "count total size";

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
            let has_failed = members.iter().any(|(name, member)| reports_failure(name, member));
            !has_failed
                && members.iter().any(|(name, member)| has_empty_array(member, &format!("{path}/{name}"), wanted))
        }
        _ => false,
    }
}

/// Returns whether a member is like `"error": "down"`, `"status": 503` or `"success": false`.
fn reports_failure(name: &str, value: &Value) -> bool {
    let is_blank = match value {
        Value::Null => true,
        Value::Bool(is_set) => !is_set,
        Value::Number(number) => number.as_i64() == Some(0),
        Value::String(text) => text.is_empty() || text == "0",
        Value::Array(values) => values.is_empty(),
        Value::Object(members) => members.is_empty(),
    };
    match names::plain(name).as_str() {
        "success" | "ok" => value.as_bool() == Some(false),
        "status" | "statuscode" | "code" => {
            let code = value.as_u64().or_else(|| value.as_str()?.parse().ok());
            code.is_some_and(|code| (400..600).contains(&code)) || value.as_str().is_some_and(is_error)
        }
        _ => is_error(name) && !is_blank,
    }
}

fn is_error(name: &str) -> bool {
    names::is_in(ERRORS, &names::plain(name))
}

fn describes_empty_document(attribute: &str, value: &str) -> bool {
    let name = names::plain(attribute);
    names::is_in(DOCUMENT_ATTRIBUTES, &name) || (names::is_in(COUNTS, &name) && value == "0")
}

/// Returns whether a value is `[]`, or only objects around that, as in `{"alarms": []}`.
fn is_only_empty_array(value: &Value) -> bool {
    match value {
        Value::Array(rows) => rows.is_empty(),
        Value::Object(members) => {
            members.len() == 1 && members.iter().all(|(name, member)| !is_error(name) && is_only_empty_array(member))
        }
        _ => false,
    }
}

/// Returns whether XML is one element without content, such as `<alarms/>`, but not `<error/>` or `<alarm id="A9"/>`.
fn is_only_root(text: impl Read) -> bool {
    let mut elements = 0;
    let mut has_message = false;
    let read = xml::read(text, |token| {
        match token {
            Token::Open(name, tag) => {
                elements += 1;
                has_message |= is_error(name);
                has_message |= tag.attributes().any(|(name, value)| !describes_empty_document(name, &value));
            }
            Token::Text(text) => has_message |= !text.trim().is_empty(),
            Token::Close(_) => {}
        }
        Ok(())
    });
    read.is_ok() && elements == 1 && !has_message
}
