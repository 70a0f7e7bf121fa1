//! Parses JSON-LD, also with the faults that templates commonly put into it.

use std::{iter::Peekable, str::Chars};

use scraper::ElementRef;
use serde_json::{Deserializer, Map, Value};
use symphony_extract::{
    html::{Deadline, Unreadable},
    text::prefix,
};

/// Most values that are read from the JSON-LD of a page, or from one script. They take about 40 MB.
pub(crate) const WEIGHT_MAX: usize = 400_000;

/// The number of plain values that take as much memory as an object.
pub(crate) const WEIGHT_OF_OBJECT: usize = 8;

/// Returns the values of the scripts, with keys as [`term`] returns them, and whether all fitted the budget.
pub(crate) fn read(scripts: &[ElementRef<'_>], deadline: Deadline) -> Result<(Vec<Value>, bool), Unreadable> {
    let mut values = Vec::new();
    let mut budget = WEIGHT_MAX;
    let mut is_whole = true;
    for text in scripts.iter().filter_map(|script| script.text().next()) {
        deadline.check()?;
        // Estimate the number of values before parsing, in halves. A comma or a bracket stands for one value. So do the two
        // quotes of a string, because the repair may add a comma before any string.
        let weight = |byte| match byte {
            b'{' => 2 * WEIGHT_OF_OBJECT,
            b',' | b'[' => 2,
            b'"' | b'&' => 1,
            _ => 0,
        };
        let Some(left) = budget.checked_sub(text.bytes().map(weight).sum::<usize>() / 2) else {
            is_whole = false;
            continue;
        };
        budget = left;

        let parsed = serde_json::from_str(text).map(|value| vec![value]).unwrap_or_else(|_| {
            let is_escaped = !text.contains('"');
            let text =
                repair(&if is_escaped { text.replace("&quot;", "\"").replace("&#34;", "\"") } else { text.into() });
            Deserializer::from_str(&text).into_iter().map_while(Result::ok).collect()
        });
        values.extend(parsed.into_iter().map(normalize));
    }
    Ok((values, is_whole))
}

/// Returns a type or property in lower case and without its vocabulary: `product` for `https://schema.org/Product`.
pub(crate) fn term(name: &str) -> String {
    name.trim().trim_end_matches('/').rsplit(['/', ':', '#']).next().unwrap_or_default().to_ascii_lowercase()
}

/// The parser limits the depth, and thereby this recursion.
fn normalize(value: Value) -> Value {
    match value {
        Value::Array(values) => values.into_iter().map(normalize).collect(),
        Value::Object(map) => {
            map.into_iter().map(|(key, it)| (term(&key), normalize(it))).collect::<Map<_, _>>().into()
        }
        other => other,
    }
}

/// Removes comments, surplus commas and all text between the outermost values, and repairs strings.
fn repair(text: &str) -> String {
    let text = text.replace("<![CDATA[", "");
    let mut json = String::new();
    let mut depth = 0_usize;
    let mut chars = text.chars().peekable();
    while let Some(char) = chars.next() {
        match char {
            '/' if chars.next_if_eq(&'*').is_some() => {
                while chars.next().is_some_and(|it| it != '*' || chars.next_if_eq(&'/').is_none()) {}
            }
            '/' if depth > 0 && chars.next_if_eq(&'/').is_some() => while chars.next().is_some_and(|it| it != '\n') {},
            '{' | '[' => {
                depth += 1;
                json.push(char);
            }
            _ if depth == 0 || char.is_whitespace() => {}
            '}' | ']' | ',' => {
                if json.ends_with(':') {
                    json.push_str("null");
                } else if json.ends_with(',') {
                    json.pop();
                }
                depth -= usize::from(char != ',');
                json.push(char);
            }
            '"' => {
                if json.ends_with(['"', '}', ']']) {
                    json.push(',');
                }
                repair_string(&mut chars, &mut json);
            }
            _ => json.push(char),
        }
    }
    json
}

/// Copies the rest of a string. Repairs raw line breaks, unknown escapes, and quotes that cannot be its end.
fn repair_string(chars: &mut Peekable<Chars<'_>>, json: &mut String) {
    json.push('"');
    while let Some(char) = chars.next() {
        match char {
            '\\' => {
                if let Some(escaped) = chars.next_if(|it| "\"\\/bfnrtu".contains(*it)) {
                    json.extend(['\\', escaped]);
                }
            }
            '"' if ends_string(chars.clone()) => break,
            '"' => json.push_str("\\\""),
            _ => json.push(if char.is_control() { ' ' } else { char }),
        }
    }
    json.push('"');
}

fn ends_string(rest: impl Iterator<Item = char>) -> bool {
    let mut rest = rest.filter(|char| *char == '\n' || !char.is_whitespace());
    match rest.next() {
        Some(',') => rest.next().is_none_or(|next| !next.is_alphabetic()),
        Some('/') => matches!(rest.next(), Some('/' | '*')),
        next => matches!(next, None | Some(':' | '}' | ']' | '\n')),
    }
}

/// Returns the values of a property, which may be one value or an array.
pub(crate) fn list(value: Option<&Value>) -> &[Value] {
    match value {
        Some(Value::Array(values)) => values,
        Some(Value::Null) | None => &[],
        Some(value) => std::slice::from_ref(value),
    }
}

/// Returns the types of a node, as [`term`] writes them.
pub(crate) fn types(node: &Value) -> Vec<String> {
    list(node.get("@type").or(node.get("type")))
        .iter()
        .take(10)
        .filter_map(Value::as_str)
        .map(|it| term(prefix(it, 200)))
        .collect()
}
