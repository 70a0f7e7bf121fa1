//! The configuration as a tree of untyped values with their sources.

use std::{collections::BTreeMap, sync::Arc};

use toml::{
    Spanned,
    de::{DeInteger, DeTable, DeValue},
};

use crate::{
    origin::{Origin, Place, Source},
    path::{Path, Segment},
};

/// A value with its source.
#[derive(Clone, Debug)]
pub(crate) struct TreeNode {
    /// The value.
    pub(crate) value: Value,
    /// Its source.
    pub(crate) origin: Origin,
}

/// An untyped value.
#[derive(Clone, Debug)]
pub(crate) enum Value {
    /// Text of a variable, a flag or a secret file. It is parsed by the type of the key.
    Text(String),
    /// The default, regardless of weaker sources.
    Unset,
    /// A TOML string.
    String(String),
    /// A TOML integer. Larger ones than this type are stored as its maximum.
    Integer(i128),
    /// A TOML float.
    Float(f64),
    /// A TOML boolean.
    Boolean(bool),
    /// A TOML date or time. No key accepts one.
    Datetime,
    /// A list.
    Array(Vec<TreeNode>),
    /// Keys and values.
    Table(Table),
}

/// Keys and values, sorted by key.
pub(crate) type Table = BTreeMap<String, TableEntry>;

/// An entry of a table.
#[derive(Clone, Debug)]
pub(crate) struct TableEntry {
    /// Source of the key.
    pub(crate) key: Origin,
    /// Its value.
    pub(crate) node: TreeNode,
}

impl TableEntry {
    /// Returns an entry whose key has the same source.
    pub(crate) fn new(origin: Origin, value: Value) -> Self {
        Self { key: origin.clone(), node: TreeNode { value, origin } }
    }
}

impl TreeNode {
    /// Converts a TOML value. All its parts have the same source.
    pub(crate) fn from_text(value: Spanned<DeValue<'_>>, origin: &Origin) -> Self {
        Self::from_toml(value, &|_| origin.clone())
    }

    fn from_toml(value: Spanned<DeValue<'_>>, origin: &dyn Fn(std::ops::Range<usize>) -> Origin) -> Self {
        let span = value.span();
        let value = match value.into_inner() {
            DeValue::String(text) => Value::String(text.into_owned()),
            DeValue::Integer(integer) => Value::Integer(to_i128(&integer)),
            DeValue::Float(float) => Value::Float(float.as_str().parse().unwrap_or(f64::NAN)),
            DeValue::Boolean(boolean) => Value::Boolean(boolean),
            DeValue::Datetime(_) => Value::Datetime,
            DeValue::Array(values) => {
                Value::Array(values.into_iter().map(|value| Self::from_toml(value, origin)).collect())
            }
            DeValue::Table(table) => Value::Table(to_table(table, origin)),
        };
        Self { value, origin: origin(span) }
    }
}

/// Converts a TOML file.
pub(crate) fn from_file(document: DeTable<'_>, source: &Arc<Source>) -> Table {
    to_table(document, &|span| Origin::File(Place::new(source, Some(span))))
}

/// Returns whether a key is a *subsection*: a table whose keys are set and merged one by one, like those of a section.
pub(crate) fn is_subsection(section: &str, key: &str) -> bool {
    (section, key) == ("mail", "oauth")
}

/// Sets `section.key` in a layer. In `key`, `separator` follows the name of a subsection.
pub(crate) fn set(layer: &mut Table, section: &str, key: &str, separator: &str, mut entry: TableEntry) {
    if is_subsection(section, key) {
        entry.node = entry.node.parsed();
    }
    let keys = layer
        .entry(section.to_owned())
        .or_insert_with(|| TableEntry::new(entry.key.clone(), Value::Table(Table::new())));
    let Value::Table(keys) = &mut keys.node.value else { return };

    match key.split_once(separator).filter(|(name, _)| is_subsection(section, name)) {
        Some((subsection, key)) => set(keys, subsection, key, separator, entry),
        None => drop(keys.insert(key.to_owned(), entry)),
    }
}

/// Returns the keys that a section sets.
pub(crate) fn keys<'a>(root: &'a Table, section: &str) -> impl Iterator<Item = &'a String> + use<'a> {
    let keys = match root.get(section).map(|section| &section.node.value) {
        Some(Value::Table(keys)) => Some(keys),
        _ => None,
    };
    keys.into_iter().flat_map(Table::keys)
}

/// Lays `stronger` over `weaker`, key by key of each section and subsection.
pub(crate) fn merge(weaker: &mut Table, stronger: Table) {
    for (section, entry) in stronger {
        let Value::Table(keys) = entry.node.value else {
            weaker.insert(section, entry);
            continue;
        };
        let below = weaker.entry(section.clone()).or_insert_with(|| TableEntry {
            key: entry.key,
            node: TreeNode { value: Value::Table(Table::new()), ..entry.node },
        });
        let Value::Table(below) = &mut below.node.value else { continue };
        for (key, entry) in keys {
            if matches!(entry.node.value, Value::Unset) {
                below.remove(&key);
            } else if is_subsection(&section, &key) {
                merge(below, Table::from([(key.clone(), entry)]));
                // An empty variable only restores a default, and must not create the subsection.
                if below.get(&key).is_some_and(|it| matches!(&it.node.value, Value::Table(keys) if keys.is_empty())) {
                    below.remove(&key);
                }
            } else {
                below.insert(key, entry);
            }
        }
    }
}

/// Returns the source of the value at `path`, or of the nearest table around it.
pub(crate) fn origin(root: &Table, path: &Path) -> Origin {
    let [Segment::Key(section), key, rest @ ..] = path.segments() else { return Origin::Default };
    let Some(mut node) = root.get(section).and_then(|section| child(&section.node, key)) else {
        return Origin::Default;
    };
    for segment in rest {
        let Some(inner) = child(node, segment) else { break };
        node = inner;
    }
    node.origin.clone()
}

fn child<'a>(node: &'a TreeNode, segment: &Segment) -> Option<&'a TreeNode> {
    match (&node.value, segment) {
        (Value::Table(table), Segment::Key(key)) => table.get(key).map(|entry| &entry.node),
        (Value::Array(nodes), Segment::Index(index)) => nodes.get(*index),
        _ => None,
    }
}

fn to_table(table: DeTable<'_>, origin: &dyn Fn(std::ops::Range<usize>) -> Origin) -> Table {
    table
        .into_iter()
        .map(|(key, value)| {
            let entry = TableEntry { key: origin(key.span()), node: TreeNode::from_toml(value, origin) };
            (key.into_inner().into_owned(), entry)
        })
        .collect()
}

fn to_i128(integer: &DeInteger<'_>) -> i128 {
    i128::from_str_radix(integer.as_str(), integer.radix()).unwrap_or(i128::MAX)
}
