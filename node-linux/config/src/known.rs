//! Names of all sections and keys, taken from serde's errors about unknown keys.

use crate::{
    Config,
    deserialize::{self, ValueError},
    origin::Origin,
    tree::{Table, TableEntry, Value},
};

/// A key that does not exist.
const NOBODY: &str = "";

/// Returns the names of the sections.
pub(crate) fn sections() -> &'static [&'static str] {
    keys_of(Table::from([(NOBODY.to_owned(), TableEntry::new(Origin::Default, Value::Unset))]))
}

/// Returns the names of the keys of `section`; none if there is no such section.
pub(crate) fn keys(section: &str) -> &'static [&'static str] {
    if !sections().contains(&section) {
        return &[];
    }
    let inner = Table::from([(NOBODY.to_owned(), TableEntry::new(Origin::Default, Value::Unset))]);
    keys_of(Table::from([(section.to_owned(), TableEntry::new(Origin::Default, Value::Table(inner)))]))
}

/// Returns the keys that serde expects in place of the unknown one.
fn keys_of(root: Table) -> &'static [&'static str] {
    deserialize::from_table::<Config>(root).err().and_then(|error: ValueError| error.known_keys()).unwrap_or_default()
}
