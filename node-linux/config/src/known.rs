//! Names of all sections and keys, taken from serde's errors about unknown keys.

use std::{collections::BTreeMap, sync::LazyLock};

use serde::de::DeserializeOwned;

use crate::{
    Additions, Config, deserialize,
    origin::Origin,
    tree::{Table, TableEntry, Value},
};

/// A key that does not exist.
const NOBODY: &str = "";

static KEYS: LazyLock<BTreeMap<&str, Vec<&str>>> = LazyLock::new(|| {
    let keys = |section| [keys_in::<Config>(section), added_keys(section)].concat();
    sections().iter().map(|section| (*section, keys(section))).collect()
});

/// Returns the names of the sections.
pub(crate) fn sections() -> &'static [&'static str] {
    expected::<Config>(unknown_key())
}

/// Returns the names of the keys of `section`; none if there is no such section.
pub(crate) fn keys(section: &str) -> &'static [&'static str] {
    KEYS.get(section).map_or(&[], Vec::as_slice)
}

/// Returns those keys of `section` that [`Additions`] holds.
pub(crate) fn added_keys(section: &str) -> &'static [&'static str] {
    keys_in::<Additions>(section)
}

fn keys_in<Root: DeserializeOwned>(section: &str) -> &'static [&'static str] {
    if !expected::<Root>(unknown_key()).contains(&section) {
        return &[];
    }
    expected::<Root>(Table::from([(section.to_owned(), TableEntry::new(Origin::Default, Value::Table(unknown_key())))]))
}

fn unknown_key() -> Table {
    Table::from([(NOBODY.to_owned(), TableEntry::new(Origin::Default, Value::Unset))])
}

/// Returns the keys that serde expects in place of the unknown one.
fn expected<Root: DeserializeOwned>(root: Table) -> &'static [&'static str] {
    deserialize::from_table::<Root>(root).err().and_then(|error| error.known_keys()).unwrap_or_default()
}
