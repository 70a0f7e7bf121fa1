//! Decides which columns a comparison has, and which of them an offer belongs to.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use super::{ComparisonSelection, Grouping, SOURCES_MAX};
use crate::sources::{SourceRole, Sources};

/// The columns of a valid selection.
#[derive(Debug)]
pub struct Columns {
    /// The selection, as it was requested.
    pub selection: ComparisonSelection,
    /// The columns, the user's own first.
    pub list: Vec<Column>,
    pub(super) sources: Arc<Sources>,
    places: HashMap<String, usize>,
    has_mine: bool,
}

/// A site, a shop or a feed in a comparison.
#[derive(Debug)]
pub struct Column {
    /// Its name.
    pub name: String,
    /// Its role in this comparison.
    pub role: SourceRole,
}

impl Columns {
    /// Checks a selection. One without sources gets all of them. The error is the reason in words.
    pub fn new(selection: ComparisonSelection, sources: Arc<Sources>) -> Result<Self, String> {
        let mut list = match selection.by {
            Grouping::Site => by_site(&selection, &sources),
            Grouping::Shop => by_shop(&selection, &sources),
        };
        let mut seen = HashSet::new();
        list.retain(|column| seen.insert(column.name.clone()));
        // `Mine` is the least role, so the user's own columns come first.
        list.sort_by_key(|column| column.role);

        if selection.by == Grouping::Site && list.len() > SOURCES_MAX {
            return Err(format!("choose at most {SOURCES_MAX} sources, or compare with `by=shop`"));
        }
        let has_mine = list.iter().any(|column| column.role == SourceRole::Mine);
        if selection.undercut && !has_mine {
            return Err("`undercut` needs a source as `mine`".into());
        }
        let places = list.iter().enumerate().map(|(place, column)| (column.name.clone(), place)).collect();
        Ok(Self { selection, list, sources, places, has_mine })
    }

    /// Returns the names of the columns.
    pub fn names(&self) -> Vec<String> {
        self.list.iter().map(|column| column.name.clone()).collect()
    }

    /// Returns whether a column has the user's own prices.
    pub fn has_mine(&self) -> bool {
        self.has_mine
    }

    /// Returns the sites and feeds whose offers fill the columns.
    pub fn sites(&self) -> Vec<String> {
        let has_column = |site: &&String| self.sources.of_site(site).any(|name| self.places.contains_key(name));
        match self.selection.by {
            Grouping::Site => self.names(),
            Grouping::Shop => self.sources.sites().iter().filter(has_column).cloned().collect(),
        }
    }

    /// Returns the index of the column for a site's offer whose URL is at `shop`.
    pub(super) fn place(&self, site: &str, shop: &str) -> Option<usize> {
        let name = match self.selection.by {
            Grouping::Site => site,
            Grouping::Shop => self.sources.of_offer(site, shop),
        };
        self.places.get(name).copied()
    }

    pub(super) fn role(&self, place: usize) -> Option<SourceRole> {
        self.list.get(place).map(|column| column.role)
    }
}

/// Returns a column for each site or feed. All but `mine` compete, whatever their remembered roles are.
fn by_site(selection: &ComparisonSelection, sources: &Sources) -> Vec<Column> {
    let names = if selection.sources.is_empty() { sources.sites() } else { &selection.sources };
    let mine = selection.mine.iter().map(|name| Column { name: name.clone(), role: SourceRole::Mine });
    let others = names.iter().map(|name| Column { name: name.clone(), role: SourceRole::Competitor });
    mine.chain(others).collect()
}

/// Returns a column for each selected shop or feed, and for the user's own.
fn by_shop(selection: &ComparisonSelection, sources: &Sources) -> Vec<Column> {
    let mine = resolve(selection.mine.as_slice(), sources);
    let selected = resolve(&selection.sources, sources);
    let mut columns = Vec::new();
    for source in sources.list() {
        let role = if mine.contains(source.name.as_str()) { SourceRole::Mine } else { source.role };
        if selected.is_empty() || selected.contains(source.name.as_str()) || role == SourceRole::Mine {
            columns.push(Column { name: source.name, role });
        }
    }
    columns
}

/// Replaces the names of sites by those of their shops.
fn resolve<'a>(names: &'a [String], sources: &'a Sources) -> HashSet<&'a str> {
    let (sites, shops): (Vec<_>, Vec<_>) =
        names.iter().map(String::as_str).partition(|name| sources.is_site_name(name));
    sites.into_iter().flat_map(|site| sources.of_site(site)).chain(shops).collect()
}
