//! Names of all sections and keys, taken from serde's errors about unknown keys.

use std::{collections::BTreeMap, sync::LazyLock};

use crate::{
    Config, deserialize,
    origin::Origin,
    tree::{Table, TableEntry, Value},
};

/// A key that does not exist.
const NOBODY: &str = "";

/// The keys of each section. A list has none.
static KEYS: LazyLock<BTreeMap<&str, &[&str]>> = LazyLock::new(|| {
    let within =
        |name: &str| Table::from([(name.to_owned(), TableEntry::new(Origin::Default, Value::Table(unknown_key())))]);
    expected(unknown_key()).iter().map(|name| (*name, expected(within(name)))).collect()
});

/// Returns the names of the sections.
pub(crate) fn sections() -> Vec<&'static str> {
    expected(unknown_key()).iter().copied().filter(|name| !is_list(name)).collect()
}

/// Returns whether `name` is a list of tables, such as `[[alerts]]`.
pub(crate) fn is_list(name: &str) -> bool {
    KEYS.get(name).is_some_and(|keys| keys.is_empty())
}

/// Returns the names of the keys of `section`; none if there is no such section.
pub(crate) fn keys(section: &str) -> &'static [&'static str] {
    KEYS.get(section).copied().unwrap_or_default()
}

fn unknown_key() -> Table {
    Table::from([(NOBODY.to_owned(), TableEntry::new(Origin::Default, Value::Unset))])
}

/// Returns the keys that serde expects in place of the unknown one.
fn expected(root: Table) -> &'static [&'static str] {
    deserialize::from_table::<Config>(root).err().and_then(|error| error.known_keys()).unwrap_or_default()
}
