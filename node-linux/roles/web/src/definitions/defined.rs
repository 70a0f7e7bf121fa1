//! A snapshot of all sites, feeds and rules, with their settings parsed.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use serde::Deserialize as _;
use symphony_config::{AlertSettings, Site, feed_of, list_link};
use symphony_model::{
    alert::{Rule, Rules, Scope},
    definition::{Definition, Kind, ManagedSites, RuleTable, SiteTable, State},
    feed::{
        FeedSettings,
        link::{ListLink, feed_of_path},
    },
    item::Item,
    reach::Reach,
    secret::PLACEHOLDER,
    text,
};

use crate::application::SiteManager;

/// The sites, feeds and rules that are not removed.
#[derive(Clone, Default)]
pub struct Defined {
    /// The rules that are not paused.
    pub rules: Arc<Rules>,
    /// It stays the same `Arc` until a feed changes.
    pub feeds: Arc<Feeds>,
    /// The digests of the web nodes that have declared their files, by the ids of their sources.
    pub(crate) nodes: BTreeMap<String, String>,
    /// The sites that the application manages.
    pub managed: ManagedSites,
    /// The ids of these sites, by their names.
    managed_ids: HashMap<String, String>,
    sites: BTreeMap<Arc<str>, Arc<DefinedSite>>,
    /// The rows of feeds and rules, and of sites whose files differ.
    rows: BTreeMap<(Kind, String), Arc<Definition>>,
    /// The settings of the rules, by their ids.
    rule_tables: HashMap<String, Arc<RuleTable>>,
    /// The id of the rule that each site owns, by the present name of the site, which may be removed.
    own_rules: Arc<HashMap<String, String>>,
    /// The present name and the former ones of each renamed site, by its id.
    renamed: BTreeMap<String, Arc<(String, Vec<String>)>>,
    /// Present names by former ones.
    present_names: Arc<HashMap<String, String>>,
    /// Why feeds and rules cannot be used.
    faults: BTreeMap<Kind, Vec<String>>,
    /// The kinds whose rows have changed since they were compiled. Sites are listed only if a rename has changed their names.
    stale: HashSet<Kind>,
}

/// A site.
#[derive(Debug)]
pub struct DefinedSite {
    pub(crate) id: String,
    /// Its present name.
    pub name: String,
    /// See [`Site::hosts`].
    pub(crate) hosts: Vec<String>,
    pub(crate) tags: Vec<String>,
    /// The settings. A site from the API has its secrets here.
    pub settings: SiteTable,
    pub(crate) is_paused: bool,
    /// Whether its items are still getting a new name.
    pub(crate) is_busy: bool,
    /// When a run was last asked for, by the database's clock. It only rises.
    pub(crate) wanted_at_ms: i64,
    /// Changes with the settings and the name.
    pub version: u64,
    /// The id of each source that declares it, and whether its content counts. Empty for a site from the API.
    pub(crate) declared_by: Vec<(String, bool)>,
}

/// The feeds, in the order in which they claim a file: those from the API, and then those of files.
#[derive(Debug, Default)]
pub struct Feeds {
    all: Vec<FeedSettings>,
    paused: HashSet<String>,
    /// The names of the feeds that no configuration file declares.
    from_api: HashSet<String>,
}

impl Feeds {
    /// Returns the feed of a file. The files of a paused feed wait for it.
    pub(crate) fn for_path(&self, path: &str) -> Option<&FeedSettings> {
        feed_of(&self.all, path)
    }

    /// Returns whether a file is a list: it belongs to a feed, or was fetched or uploaded as a list.
    pub(crate) fn is_path_of_list(&self, path: &str) -> bool {
        self.for_path(path).is_some() || feed_of_path(path).is_some()
    }

    /// Returns whether a feed has this name.
    pub fn has(&self, name: &str) -> bool {
        self.all.iter().any(|feed| feed.name == name)
    }

    /// Returns whether the lists of a feed have only the rows that have changed.
    pub(crate) fn has_changes_only(&self, name: &str) -> bool {
        self.all.iter().any(|feed| feed.name == name && feed.changes_only)
    }

    /// Returns whether a feed has a link, and is not paused.
    pub(crate) fn has_active_link(&self, name: &str) -> bool {
        self.active().any(|feed| feed.name == name && list_link(feed).is_some())
    }

    pub(crate) fn is_active(&self, feed: &FeedSettings) -> bool {
        !self.paused.contains(&feed.name)
    }

    pub(crate) fn active(&self) -> impl Iterator<Item = &FeedSettings> {
        self.all.iter().filter(|feed| self.is_active(feed))
    }

    /// Returns the links that are fetched. `reach` limits those from the API.
    pub(crate) fn links(&self, reach: &Reach) -> Vec<(&FeedSettings, ListLink)> {
        let link = |feed: &FeedSettings| {
            let link = list_link(feed)?;
            Some(if self.from_api.contains(&feed.name) { link.limited_to(reach) } else { link })
        };
        self.active().filter_map(|feed| Some((feed, link(feed)?))).collect()
    }
}

impl Defined {
    /// Returns the sites, by their ids.
    pub fn sites(&self) -> impl Iterator<Item = &DefinedSite> {
        self.sites.values().map(Arc::as_ref)
    }

    /// Returns the site with this id.
    pub fn site(&self, id: &str) -> Option<&DefinedSite> {
        self.sites.get(id).map(Arc::as_ref)
    }

    /// Returns whether the application manages the site with this name.
    pub fn is_managed(&self, name: &str) -> bool {
        self.managed.contains_key(name)
    }

    /// Returns the rule that was added with a site, which may be removed.
    pub fn own_rule(&self, site: &str) -> Option<&Definition> {
        self.rows.get(&(Kind::Rule, self.own_rules.get(site)?.clone())).map(Arc::as_ref)
    }

    /// Returns the present names of the sites that a rule needs.
    pub(crate) fn sites_in(&self, rule: &Definition) -> impl Iterator<Item = &str> {
        let compared = self.rule_tables.get(&rule.id).and_then(|table| table.cheaper_than.as_ref());
        self.site_of(rule).into_iter().chain(compared.map(|name| self.present_name(name)))
    }

    /// Returns the present name of a site that may have been renamed.
    pub fn present_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.present_names.get(name).map_or(name, String::as_str)
    }

    /// Gives the sites that a rule names their present names.
    pub(crate) fn follow_renames(&self, rule: &mut Rule) {
        for site in [&mut rule.site, &mut rule.money.compared_site].into_iter().flatten() {
            *site = self.present_name(site).to_owned();
        }
    }

    /// Returns the names of all sites, feeds and rules.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.sites().map(|site| site.name.as_str()).chain(self.rows.values().map(|row| row.name.as_str()))
    }

    /// Returns the rules that choose only the items of this site.
    pub(crate) fn rules_of<'a>(&'a self, site: &'a str) -> impl Iterator<Item = &'a Definition> {
        self.rows_of(Kind::Rule).filter(move |rule| self.site_of(rule) == Some(site))
    }

    /// Returns the rules of an item's site that choose the item.
    pub fn rules_for<'a>(&'a self, item: &'a Item) -> impl Iterator<Item = &'a Definition> {
        let text = text::searchable(item);
        self.rules_of(&item.site).filter(move |row| self.rule(row).is_ok_and(|rule| rule.chooses(item, &text)))
    }

    /// Returns whether there is a rule, even a paused one.
    pub(crate) fn has_rules(&self) -> bool {
        self.rows_of(Kind::Rule).next().is_some()
    }

    /// Says where configuration files disagree, and what cannot be used. `silent` has the ids of the scrapers that have left
    /// or stopped polling; their files do not matter.
    pub(crate) fn disagreements<'a>(&'a self, silent: &'a [String]) -> impl Iterator<Item = String> + 'a {
        let nodes: Vec<_> = self.nodes.keys().cloned().collect();
        let of_files = self.rows.values().filter_map(move |row| row.disagreement(&nodes, silent));
        self.faults.values().flatten().cloned().chain(of_files)
    }

    /// Says which feeds or rules cannot be used, and why.
    pub(crate) fn faults_of(&self, kind: Kind) -> impl Iterator<Item = &String> {
        self.faults.get(&kind).into_iter().flatten()
    }

    /// Takes a row that has changed. [`Defined::finish`] must follow.
    pub(crate) fn apply(&mut self, row: Definition, manager: &dyn SiteManager) {
        let is_site = row.kind == Kind::Site;
        if is_site {
            self.apply_site(&row, manager);
        } else {
            self.stale.insert(row.kind);
        }
        if row.kind == Kind::Rule {
            self.rule_tables.remove(&row.id);
            self.rule_tables.extend(row.exists().then(|| (row.id.clone(), Arc::new((&row.settings).into()))));
        }
        let key = (row.kind, row.id.clone());
        if row.exists() && (!is_site || row.disagreement(&[], &[]).is_some()) {
            self.rows.insert(key, Arc::new(row));
        } else {
            self.rows.remove(&key);
        }
    }

    /// Returns the rules with those that are paused.
    pub(crate) fn stored_rules(&self) -> Rules {
        let rows = self.rows_of(Kind::Rule).filter(|row| matches!(row.state, State::Active | State::Paused));
        Rules::from_iter(compile(rows, |row| self.rule(row)).0)
    }

    /// Compiles what has changed.
    pub(crate) fn finish(&mut self, nodes: Vec<(String, String)>) {
        self.nodes = nodes.into_iter().collect();
        let stale = std::mem::take(&mut self.stale);
        if stale.contains(&Kind::Site) {
            let sites = self.renamed.values().map(Arc::as_ref);
            let pairs =
                sites.flat_map(|(name, former)| former.iter().map(move |former| (former.clone(), name.clone())));
            self.present_names = Arc::new(pairs.collect());
        }
        if stale.contains(&Kind::Site) || stale.contains(&Kind::Rule) {
            self.own_rules = Arc::new(self.find_own_rules());
            let rows = self.rows_of(Kind::Rule).filter(|row| row.state == State::Active);
            let (rules, faults) = compile(rows, |row| self.rule(row));
            self.rules = Arc::new(Rules::from_iter(rules).with_managed_sites(self.managed.keys().cloned()));
            self.faults.insert(Kind::Rule, faults);
        }
        if stale.contains(&Kind::Feed) {
            let mut rows: Vec<_> = self.rows_of(Kind::Feed).collect();
            // `false` sorts first, so the feeds from the API come before those of configuration files.
            rows.sort_by_key(|row| (!row.declarations.is_empty(), row.place));
            let paused = rows.iter().filter(|row| row.state == State::Paused).map(|row| row.name.clone()).collect();
            let from_api = rows.iter().filter(|row| row.declarations.is_empty()).map(|row| row.name.clone()).collect();
            let read = |row: &Definition| FeedSettings::deserialize(&row.settings).map_err(|error| error.to_string());
            let (all, faults) = compile(rows.into_iter(), read);
            self.feeds = Arc::new(Feeds { all, paused, from_api });
            self.faults.insert(Kind::Feed, faults);
        }
    }

    fn apply_site(&mut self, row: &Definition, manager: &dyn SiteManager) {
        let names = (!row.former_names.is_empty()).then(|| Arc::new((row.name.clone(), row.former_names.clone())));
        if self.renamed.get(&row.id) != names.as_ref() {
            self.renamed.remove(&row.id);
            self.renamed.extend(names.map(|names| (row.id.clone(), names)));
            self.stale.insert(Kind::Site);
        }
        self.apply_managed(row, manager);
        if !row.exists() {
            self.sites.remove(row.id.as_str());
            return;
        }
        let settings = SiteTable::from(&row.settings);
        let site = DefinedSite {
            id: row.id.clone(),
            name: row.name.clone(),
            hosts: Site::new(String::new(), settings.urls().to_vec()).hosts(),
            tags: settings.tags.clone().unwrap_or_default(),
            settings,
            is_paused: row.state == State::Paused,
            is_busy: row.is_busy(),
            wanted_at_ms: row.wanted_at_ms,
            version: row.version,
            declared_by: row.declarations.iter().map(|file| (file.source.clone(), row.counts(file))).collect(),
        };
        self.sites.insert(row.id.as_str().into(), Arc::new(site));
    }

    fn apply_managed(&mut self, row: &Definition, manager: &dyn SiteManager) {
        let name_before = self.sites.get(row.id.as_str()).map(|site| &site.name);
        // Another site may have taken that name meanwhile.
        let name_before = name_before.filter(|name| self.managed_ids.get(*name) == Some(&row.id));
        if let Some(name) = name_before {
            self.managed.remove(name);
            self.managed_ids.remove(name);
        }

        let managed = manager.manage(row);
        if name_before.is_some() != managed.is_some() {
            self.stale.insert(Kind::Rule);
        }
        if let Some(managed) = managed {
            self.managed.insert(row.name.clone(), managed);
            self.managed_ids.insert(row.name.clone(), row.id.clone());
        }
    }

    /// Returns the present name of the only site whose items a rule chooses.
    fn site_of(&self, rule: &Definition) -> Option<&str> {
        // Another site may have taken the name that the settings have for the owner.
        match rule.owner.as_ref().and_then(|id| self.site(id)) {
            Some(owner) => Some(&owner.name),
            None => Some(self.present_name(self.rule_tables.get(&rule.id)?.site.as_ref()?)),
        }
    }

    fn find_own_rules(&self) -> HashMap<String, String> {
        let mut claims = Vec::new();
        for rule in self.rows_of(Kind::Rule) {
            let Some((site, table)) = self.site_of(rule).zip(self.rule_tables.get(&rule.id)) else { continue };
            let claim = rule.claim(table, |name| self.present_name(name) == site);
            claims.extend(claim.map(|claim| (claim, site, &rule.id)));
        }
        // A site owns only one rule. The strongest claim sorts last, and so replaces the weaker ones in the map.
        claims.sort_unstable();
        claims.into_iter().map(|(_, site, id)| (site.to_owned(), id.clone())).collect()
    }

    pub(crate) fn rows_of(&self, kind: Kind) -> impl Iterator<Item = &Definition> {
        self.rows.range((kind, String::new())..).map(|(_, row)| &**row).take_while(move |row| row.kind == kind)
    }

    fn rule(&self, row: &Definition) -> Result<Rule, String> {
        let mut rule = AlertSettings::deserialize(&row.settings).map_err(|error| error.to_string())?.rule(0);
        if rule.recipients.has_hidden_webhook() {
            return Err(format!(
                "its webhook or a header is {PLACEHOLDER:?}, and the database has none to keep; put it in"
            ));
        } else if rule.recipients.notify.iter().any(|url| url.contains(PLACEHOLDER)) {
            return Err(format!("a channel is {PLACEHOLDER:?}, and the database has none to keep; put the URL in"));
        }
        let table = self.rule_tables.get(&row.id).cloned().unwrap_or_default();
        if table.name.is_none() {
            rule.recipients.rule.clone_from(&row.name);
        }
        self.follow_renames(&mut rule);
        rule.site = self.site_of(row).map(str::to_owned);

        let is_owner = |site: &String| self.is_managed(site) && self.own_rules.get(site) == Some(&row.id);
        let is_for_all_items = rule.words.is_empty() && rule.field.is_none();
        if is_for_all_items && rule.site.as_ref().is_some_and(is_owner) {
            rule.scope = if table.is_for_whole_site() { Scope::WholeSite } else { Scope::OwnItems };
        }
        Ok(rule)
    }
}

/// Returns what `read` makes of rows, and a sentence for each that cannot be used.
fn compile<'a, T>(
    rows: impl Iterator<Item = &'a Definition>,
    read: impl Fn(&Definition) -> Result<T, String>,
) -> (Vec<T>, Vec<String>) {
    let mut usable = Vec::new();
    let mut faults = Vec::new();
    for row in rows {
        match read(row) {
            Ok(compiled) => usable.push(compiled),
            Err(reason) => faults.push(format!("{} {:?} cannot be used: {reason}", row.kind.name(), row.name)),
        }
    }
    (usable, faults)
}
