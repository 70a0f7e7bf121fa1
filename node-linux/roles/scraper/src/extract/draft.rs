//! An item that is read from a page, and has no id yet.

use std::collections::BTreeMap;

use serde_json::Value;
use url::Url;

use super::fields::as_text;

/// The values of an item, before it has an id.
#[derive(Default)]
pub struct Draft {
    /// The values by the names of their fields.
    pub fields: BTreeMap<String, Value>,
    /// What tells it from the other items of its page. It is appended to the URL, if there is no key.
    pub suffix: String,
    /// Other suffixes under which it may be stored. That of an item in a list is empty.
    pub former_suffixes: Vec<String>,
    /// Its suffix while other variants share its identifier.
    pub refined_suffix: Option<String>,
    /// Whether it is one of several variants.
    pub is_variant: bool,
    /// Whether the URL selects this variant.
    pub is_named: bool,
    /// What release 0.1 may have read as its key.
    pub released_keys: Vec<String>,
    /// Its own page, if that is another.
    pub page: Option<Url>,
    /// Whether a required field has no value.
    pub lacks_required: bool,
    /// Sentences about values that may be wrong.
    pub doubts: Vec<String>,
}

impl Draft {
    /// Returns a field as text, which is empty if the field is missing.
    pub(super) fn text(&self, name: &str) -> String {
        self.fields.get(name).map(as_text).unwrap_or_default()
    }
}
