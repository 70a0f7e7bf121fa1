//! Lists of tables at the root of the configuration, such as `[[alerts]]`. [`crate::Config`] cannot hold them.

use std::{collections::BTreeMap, sync::LazyLock};

use serde::de::DeserializeOwned;

use crate::{
    deserialize::{self, ValueError},
    error::Problem,
    known,
    path::Path,
    tree::{Table, Value},
};

pub(crate) const ALERTS: &str = "alerts";
pub(crate) const FEEDS: &str = "feeds";

/// The names of all sections and lists.
static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| [known::sections(), &[ALERTS, FEEDS]].concat());

/// Removes a list from a tree, and converts it.
pub(crate) fn take<T: DeserializeOwned>(root: &mut Table, name: &str) -> Result<Vec<T>, Problem> {
    let Some((name, list)) = root.remove_entry(name) else { return Ok(Vec::new()) };
    if matches!(list.node.value, Value::Table(_)) {
        let message = format!("is a list: begin each of its tables with [[{name}]], in the configuration file");
        return Err(Problem { path: Path::default().key(&name), message, origin: list.key });
    }
    let lists: BTreeMap<String, Vec<T>> = deserialize::from_table(Table::from([(name, list)]))?;
    Ok(lists.into_values().flatten().collect())
}

/// Refuses an unknown section, with the lists among the alternatives.
pub(crate) fn refuse_unknown_sections(root: &Table) -> Result<(), Problem> {
    match root.iter().find(|(name, _)| !NAMES.contains(&name.as_str())) {
        Some((name, section)) => Err(ValueError::unknown_section(name, &section.key, &NAMES).into()),
        None => Ok(()),
    }
}

/// Returns the tables of a list, with their paths.
pub(crate) fn tables<'a>(root: &'a mut Table, name: &str) -> Vec<(Path, &'a mut Table)> {
    root.get_mut(name).map_or_else(Vec::new, |list| tables_of(&mut list.node.value, &Path::default().key(name)))
}

/// Returns the tables of the list at `path`, with their paths.
pub(crate) fn tables_of<'a>(list: &'a mut Value, path: &Path) -> Vec<(Path, &'a mut Table)> {
    let Value::Array(nodes) = list else { return Vec::new() };
    let tables = nodes.iter_mut().enumerate().filter_map(|(index, node)| match &mut node.value {
        Value::Table(table) => Some((path.index(index), table)),
        _ => None,
    });
    tables.collect()
}
