//! Describes the JSON schemas of OpenAPI documents in Markdown.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::docs::generated::{one_of, table};

/// The named schemas, and which of them the page links to.
pub(super) struct Types {
    schemas: BTreeMap<String, Value>,
    used: BTreeSet<String>,
}

impl Types {
    pub(super) fn new<'a>(documents: impl Iterator<Item = &'a Value>) -> Self {
        let mut schemas = BTreeMap::new();
        for (name, schema) in documents.flat_map(|document| members(&document["components"], "schemas")) {
            let other = schemas.insert(name.clone(), schema.clone());
            assert!(other.is_none_or(|other| other == *schema), "two schemas are called {name}");
        }
        Self { schemas, used: BTreeSet::new() }
    }

    /// Returns a type in words, with links to the named schemas in it.
    pub(super) fn name(&mut self, schema: &Value) -> String {
        if let Some(reference) = schema["$ref"].as_str() {
            let name = reference.rsplit('/').next().unwrap();
            self.used.insert(name.to_owned());
            return format!("[{name}](#type-{})", name.to_lowercase());
        }
        if let Some(value) = schema["const"].as_str() {
            return format!("`{value}`");
        }

        let mut names: Vec<_> = alternatives(schema).map(|choice| self.name(choice)).collect();
        for kind in elements(schema, "type").chain([&schema["type"]]).filter_map(Value::as_str) {
            names.push(match kind {
                "array" => format!("array of {}", self.name(&schema["items"])),
                "object" if schema["additionalProperties"].is_object() => {
                    format!("map of {}", self.name(&schema["additionalProperties"]))
                }
                _ => kind.to_owned(),
            });
        }
        if names.is_empty() { "any JSON".to_owned() } else { one_of(&names) }
    }

    /// Returns the table of an object's fields. It is empty for other schemas.
    pub(super) fn fields(&mut self, schema: &Value) -> String {
        let row = |(name, field): (&String, &Value)| {
            let is_required = elements(schema, "required").any(|required| required == name);
            let mark = if is_required { "" } else { "?" };
            [format!("`{name}`{mark}"), self.name(field), self.meaning(field) + &default(field)]
        };
        let rows: Vec<_> = members(schema, "properties").map(row).collect();
        if rows.is_empty() { String::new() } else { table(["field", "type", "meaning"], &rows) + "\n" }
    }

    /// Returns a section for each schema that the page links to, directly or through other schemas.
    pub(super) fn describe_used(&mut self) -> String {
        let mut sections = BTreeMap::new();
        while let Some(name) = self.used.iter().find(|name| !sections.contains_key(*name)).cloned() {
            let schema = self.schemas[&name].clone();
            let text = format!("### Type {name}\n\n{}\n\n{}", description(&schema), self.fields(&schema));
            sections.insert(name, text + &self.values(&schema));
        }
        sections.into_values().collect()
    }

    /// Returns the table of an enumeration's values. It is empty for other schemas.
    fn values(&mut self, schema: &Value) -> String {
        let rows: Vec<_> = alternatives(schema).map(|choice| [self.name(choice), description(choice)]).collect();
        if rows.is_empty() { String::new() } else { table(["value", "meaning"], &rows) + "\n" }
    }

    /// Returns the description of a field, or else that of its type.
    fn meaning(&self, field: &Value) -> String {
        let named = field["$ref"].as_str().and_then(|reference| self.schemas.get(reference.rsplit('/').next()?));
        description(named.filter(|_| field.get("description").is_none()).unwrap_or(field))
    }
}

/// Returns the description in one line. Links of rustdoc, such as ``[`Item`](super::Item)``, become plain code.
pub(super) fn description(object: &Value) -> String {
    let words = object["description"].as_str().unwrap_or_default().split_whitespace();
    let text = words.collect::<Vec<_>>().join(" ");
    let mut parts = text.split("[`");
    let mut plain = parts.next().unwrap().to_owned();
    for part in parts {
        let (name, rest) = part.split_once("`]").expect(&text);
        let after_target = rest.strip_prefix('(').and_then(|rest| rest.split_once(')'));
        plain += &format!("`{name}`{}", after_target.map_or(rest, |(_, rest)| rest));
    }
    plain
}

/// Returns a sentence with the default, unless that is null, false, zero or empty.
pub(super) fn default(schema: &Value) -> String {
    let default = schema["default"].to_string();
    let is_plain = ["null", "false", "0", "\"\"", "[]", "{}"].contains(&default.as_str());
    if is_plain { String::new() } else { format!(" Default: `{}`.", default.trim_matches('"')) }
}

/// Returns the members of the object `parent[name]`.
pub(super) fn members<'a>(parent: &'a Value, name: &str) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
    parent[name].as_object().into_iter().flatten()
}

/// Returns the elements of the array `parent[name]`.
pub(super) fn elements<'a>(parent: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    parent[name].as_array().into_iter().flatten()
}

fn alternatives(schema: &Value) -> impl Iterator<Item = &Value> {
    elements(schema, "oneOf").chain(elements(schema, "anyOf"))
}
