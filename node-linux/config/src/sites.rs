//! The sites in the tree of the configuration.

use serde::Deserialize;

use crate::{
    SiteSettings, deserialize,
    error::Problem,
    lists,
    path::Path,
    tree::{self, Table, Value},
};

const SECTION: &str = "scraper";
const KEY: &str = "sites";

/// Removes the sites from a tree, and converts them.
pub(crate) fn take(root: &mut Table) -> Result<Vec<SiteSettings>, Problem> {
    // Errors get their path from these two levels.
    #[derive(Deserialize)]
    struct Root {
        scraper: Section,
    }
    #[derive(Deserialize)]
    struct Section {
        sites: Vec<SiteSettings>,
    }

    let Some(sites) = section(root).and_then(|section| section.remove(KEY)) else { return Ok(Vec::new()) };
    let mut alone = Table::new();
    tree::set(&mut alone, SECTION, KEY, sites);
    Ok(deserialize::from_table::<Root>(alone)?.scraper.sites)
}

/// Returns the table of each site, with its path. The text of a variable or flag is parsed first.
pub(crate) fn tables(root: &mut Table) -> Vec<(Path, &mut Table)> {
    let Some(entry) = section(root).and_then(|section| section.get_mut(KEY)) else { return Vec::new() };
    entry.node = entry.node.clone().parsed();
    lists::tables_of(&mut entry.node.value, &Path::new(SECTION, KEY))
}

fn section(root: &mut Table) -> Option<&mut Table> {
    match &mut root.get_mut(SECTION)?.node.value {
        Value::Table(section) => Some(section),
        _ => None,
    }
}
