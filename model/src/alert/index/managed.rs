//! The rules of *managed sites*: the sites that the application looks after, such as the products of a watchlist.

use super::Rules;
use crate::alert::{Rule, Watch};

/// Whether a rule belongs to a managed site. The application decides what follows from that for its events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Scope {
    /// It does not, and follows each item that it chooses.
    #[default]
    Items,
    /// It is the watch of one item of such a site.
    Watch,
    /// The site owns the rule, which follows each of its items.
    OwnItems,
    /// The site owns the rule, which follows the site as a whole. The setting is `per_product`.
    WholeSite,
}

impl Rule {
    /// Returns whether a managed site owns the rule.
    pub fn is_owned_by_site(&self) -> bool {
        matches!(self.scope, Scope::OwnItems | Scope::WholeSite)
    }
}

impl Rules {
    /// Adds the names of the managed sites.
    #[must_use]
    pub fn with_managed_sites(self, names: impl IntoIterator<Item = String>) -> Self {
        Self { managed_sites: names.into_iter().collect(), ..self }
    }

    /// Returns the rule that the managed site with this name owns, unless that rule is paused.
    pub fn owned_by(&self, site: &str) -> Option<&Rule> {
        self.by_site.get(site)?.iter().filter_map(|place| self.all.get(*place)).find(|rule| rule.is_owned_by_site())
    }

    /// Returns the rule of a watch for an item of this site.
    pub(crate) fn of_watch(&self, watch: &Watch, site: &str) -> Rule {
        let scope = if self.managed_sites.contains(site) { Scope::Watch } else { Scope::Items };
        Rule { scope, ..Rule::from(watch) }
    }
}
