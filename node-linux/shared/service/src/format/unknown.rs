//! Finds the fields that a later version has added, and warns that they are ignored.

use std::{
    collections::BTreeSet,
    sync::{Mutex, PoisonError},
};

use serde::{Deserialize, Deserializer};
use serde_ignored::Path;

/// Most fields that a process names in its log.
const NAMES_MAX: usize = 64;
/// Longest name in the log, in bytes.
const NAME_SIZE_MAX: usize = 100;

/// The fields that this process has warned about, each with its source.
static WARNED: Mutex<BTreeSet<(&str, String)>> = Mutex::new(BTreeSet::new());

/// A value, and the fields that were skipped while it was read.
pub struct Parsed<T> {
    /// The value, without the unknown fields.
    pub value: T,
    /// Names such as `items.item.colour`.
    pub unknown: BTreeSet<String>,
}

impl<T> Parsed<T> {
    /// Returns the value, after a warning about each unknown field.
    pub fn accept(self, source: &'static str) -> T {
        self.unknown.iter().for_each(|field| warn(source, field));
        self.value
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Parsed<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut unknown = BTreeSet::new();
        let mut note = |path: Path<'_>| {
            if unknown.len() < NAMES_MAX {
                unknown.insert(name(&path));
            }
        };
        // The closure has another type for each `T`. Behind `dyn`, all requests share the code for their common parts.
        let note: &mut dyn FnMut(Path<'_>) = &mut note;
        let value = serde_ignored::deserialize(deserializer, note)?;
        Ok(Self { value, unknown })
    }
}

/// Warns once in the life of the process that a field is ignored.
pub fn warn(source: &'static str, field: &str) {
    let field = field.get(..field.floor_char_boundary(NAME_SIZE_MAX)).unwrap_or_default();
    let mut warned = WARNED.lock().unwrap_or_else(PoisonError::into_inner);
    if warned.len() >= NAMES_MAX || !warned.insert((source, field.to_owned())) {
        return;
    }
    let is_last = warned.len() == NAMES_MAX;
    drop(warned);
    tracing::warn!(source, field, "an unknown field is ignored; if a later version wrote it, upgrade this process");
    if is_last {
        tracing::warn!("further unknown fields are ignored without a warning");
    }
}

/// Returns a path without its indexes, so that all items of a batch give one name.
fn name(path: &Path<'_>) -> String {
    match path {
        Path::Root => String::new(),
        Path::Map { parent, key } => match name(parent) {
            parent if parent.is_empty() => key.clone(),
            parent => format!("{parent}.{key}"),
        },
        Path::Seq { parent, .. }
        | Path::Some { parent }
        | Path::NewtypeStruct { parent }
        | Path::NewtypeVariant { parent } => name(parent),
    }
}
