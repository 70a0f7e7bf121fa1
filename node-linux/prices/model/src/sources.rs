//! The shops and suppliers behind sites and feeds: their names, their roles, and whether their offers are current.

use std::collections::{BTreeMap, HashMap};

use serde::{Deserialize, Serialize};
use symphony_model::{
    definition::{Definition, Kind, SiteTable, State},
    health::{HealthFacts, SourceHealth, Staleness},
    item::Item,
};

use crate::shop;

/// What a shop or a feed is to the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SourceRole {
    /// It has the user's own prices.
    Mine,
    /// It can undercut them.
    Competitor,
    /// The user buys from it.
    Supplier,
}

/// A shop or a feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListedSource {
    /// The host of a shop without `www.`, or the name of a feed.
    pub name: String,
    /// Its role. Unless one is chosen, a feed is a supplier and a shop is a competitor.
    pub role: SourceRole,
    /// Whether a user has chosen the role.
    pub is_chosen: bool,
}

/// Some sites and feeds, with the sources that they belong to.
#[derive(Debug, Default)]
pub struct Sources {
    /// Their names.
    names: Vec<String>,
    sites: HashMap<String, SiteFacts>,
    /// The roles that users have chosen, by source.
    chosen: HashMap<String, SourceRole>,
}

#[derive(Debug, Default)]
struct SiteFacts {
    /// The shops of its start pages. Without any, it is a source under its own name.
    shops: Vec<String>,
    is_feed: bool,
    state: Option<State>,
    health: SourceHealth,
    /// Ids of the items that the last run could not read.
    unread: Vec<String>,
}

impl SourceRole {
    /// All roles.
    pub const ALL: [Self; 3] = [Self::Mine, Self::Competitor, Self::Supplier];

    /// Returns the name in JSON and on pages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Mine => "mine",
            Self::Competitor => "competitor",
            Self::Supplier => "supplier",
        }
    }
}

impl Sources {
    /// Begins with the names of sites and feeds, and the roles that users have chosen.
    pub fn new(names: Vec<String>, chosen: HashMap<String, SourceRole>) -> Self {
        let sites = names.iter().map(|name| (name.clone(), SiteFacts::default())).collect();
        Self { names, sites, chosen }
    }

    /// Takes the definition of a site or feed. A removed one yields to another of its name.
    pub fn add_definition(&mut self, definition: &Definition) {
        let Some(facts) = self.sites.get_mut(&definition.name) else { return };
        if facts.state.is_some() && definition.state == State::Removed {
            return;
        }
        let table = SiteTable::from(&definition.settings);
        facts.shops = table.urls().iter().map(|url| shop::name(url)).filter(|name| !name.is_empty()).collect();
        facts.shops.dedup();
        facts.is_feed = definition.kind == Kind::Feed;
        facts.state = Some(definition.state);
    }

    /// Takes the runs of a site or feed. Without them, its offers count.
    pub fn add_runs(&mut self, site: &str, runs: HealthFacts, now_ms: i64) {
        let Some(facts) = self.sites.get_mut(site) else { return };
        facts.health = runs.health(now_ms);
        facts.unread = runs.result.into_iter().flat_map(|run| run.unread).map(|item| item.id).collect();
    }

    /// Returns the names of the sites and feeds.
    pub fn sites(&self) -> &[String] {
        &self.names
    }

    /// Returns whether a name is that of a site or feed, and not also that of a shop.
    pub fn is_site_name(&self, name: &str) -> bool {
        self.sites.contains_key(name) && self.sites.values().flat_map(|facts| &facts.shops).all(|shop| shop != name)
    }

    /// Returns the shops and feeds by name, except those that are removed.
    pub fn list(&self) -> Vec<ListedSource> {
        let mut defaults = BTreeMap::new();
        for (site, facts) in self.sites.iter().filter(|(_, facts)| facts.state != Some(State::Removed)) {
            for name in self.of_site(site) {
                let role = defaults.entry(name).or_insert(SourceRole::Competitor);
                if facts.is_feed {
                    *role = SourceRole::Supplier;
                }
            }
        }
        let listed = |(name, default): (&str, SourceRole)| {
            let chosen = self.chosen_role(name);
            ListedSource { name: name.to_owned(), role: chosen.unwrap_or(default), is_chosen: chosen.is_some() }
        };
        defaults.into_iter().map(listed).collect()
    }

    /// Returns the name of an item's source.
    pub fn of_item<'a>(&'a self, item: &'a Item) -> &'a str {
        self.of_offer(&item.site, &shop::name(&item.url))
    }

    /// Returns the role that a user has chosen for a source.
    pub fn chosen_role(&self, source: &str) -> Option<SourceRole> {
        self.chosen.get(source).copied()
    }

    /// Returns why an offer is not current; none if it is.
    pub fn staleness(&self, site: &str, item_id: &str) -> Option<Staleness> {
        let is_unread = self.sites.get(site)?.unread.iter().any(|id| id == item_id);
        self.health(site)?.for_page(is_unread).staleness()
    }

    /// Returns the name of the source of a site's offer. The `shop` of its URL decides if the site starts at several.
    pub fn of_offer<'a>(&'a self, site: &'a str, shop: &str) -> &'a str {
        let shops = self.shops(site);
        shops.iter().find(|name| *name == shop).or(shops.first()).map_or(site, String::as_str)
    }

    /// Returns the names of the sources that a site's offers may have.
    pub fn of_site<'a>(&'a self, site: &'a str) -> impl Iterator<Item = &'a str> {
        let shops = self.shops(site);
        shops.iter().map(String::as_str).chain(shops.is_empty().then_some(site))
    }

    /// Returns why no offer of a site is current.
    pub fn site_staleness(&self, site: &str) -> Option<Staleness> {
        self.health(site)?.staleness()
    }

    fn health(&self, site: &str) -> Option<SourceHealth> {
        self.sites.get(site).map(|facts| facts.health.paused_if(facts.state == Some(State::Paused)))
    }

    /// Returns the ids of all items that the last runs could not read.
    pub fn unread(&self) -> impl Iterator<Item = &str> {
        self.sites.values().flat_map(|facts| &facts.unread).map(String::as_str)
    }

    fn shops(&self, site: &str) -> &[String] {
        self.sites.get(site).map_or(&[], |facts| &facts.shops)
    }
}
