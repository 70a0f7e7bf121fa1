//! Decides which site owns a rule.
//!
//! A rule that is added with a site has the name of that site. Before the rule or the site is renamed, the rule notes
//! the id of the site in `owner`.

use std::collections::HashMap;

use serde_json::Value;

use super::{Catalog, Definition, Kind, RuleTable, SiteTable, name_key};

/// Why a site owns a rule, the strongest reason last. A site owns one rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Claim {
    /// The rule belongs to a managed site, and release 0.2.2 has renamed it. Its id is its first name.
    FirstName,
    /// The rule has a name of the site.
    Name,
    /// The rule has noted the id of the site.
    Id,
}

impl Definition {
    /// Returns the claim that the site of this rule has to it. `is_site` tells the present and former names of that site.
    pub fn claim(&self, table: &RuleTable, is_site: impl Fn(&str) -> bool) -> Option<Claim> {
        if !self.declarations.is_empty() {
            None
        } else if self.owner.is_some() {
            Some(Claim::Id)
        } else if is_site(&self.name) {
            Some(Claim::Name)
        } else {
            (table.is_for_whole_site() && is_site(&self.id)).then_some(Claim::FirstName)
        }
    }

    /// Returns the keys of the definitions that may own this one, or be owned by it.
    pub fn partner_keys(&self) -> Vec<String> {
        match self.kind {
            Kind::Site => self.former_names.iter().chain([&self.name]).map(|name| name_key(Kind::Rule, name)).collect(),
            Kind::Rule => {
                self.owner.iter().chain([&self.name, &self.id]).map(|name| name_key(Kind::Site, name)).collect()
            }
            Kind::Feed => Vec::new(),
        }
    }

    fn is_called(&self, name: &str) -> bool {
        self.name == name || self.former_names.iter().any(|former| former == name)
    }
}

impl Catalog {
    /// Lets the rules of managed sites note the ids of their sites.
    pub(super) fn link_rules(&mut self) {
        let claims = self.rows.iter().enumerate().filter_map(|(place, row)| Some((self.claim_to(row)?, place)));
        let mut claims: Vec<_> = claims.collect();
        claims.sort_unstable();

        // The strongest claim of a site stays in the map.
        let places: HashMap<_, _> = claims.into_iter().map(|((_, site_id), place)| (site_id, place)).collect();
        for (site_id, place) in places {
            if let Some(rule) = self.rows.get_mut(place) {
                rule.owner = Some(site_id);
            }
        }
    }

    /// Releases the rule at `place` from its owner if its next `settings` choose another site.
    pub(super) fn unlink_if_moved(&mut self, place: usize, settings: &Value) {
        let Some(rule @ Definition { owner: Some(owner), .. }) = self.rows.get(place) else { return };
        let site = RuleTable::from(settings).site;
        let is_owner = |row: &Definition| row.id == *owner && site.as_ref().is_some_and(|name| row.is_called(name));
        let stays = site == RuleTable::from(&rule.settings).site || self.find(Kind::Site, owner, is_owner).is_some();
        if let Some(rule) = self.rows.get_mut(place).filter(|_| !stays) {
            rule.owner = None;
        }
    }

    /// Returns the claim of a managed site to a rule, and the id of that site.
    fn claim_to(&self, rule: &Definition) -> Option<(Claim, String)> {
        if let Some(owner) = &rule.owner {
            return Some((Claim::Id, owner.clone()));
        }
        let table = (rule.kind == Kind::Rule).then(|| RuleTable::from(&rule.settings))?;
        let name = table.site.as_ref()?;
        let site = self.rows.get(self.find(Kind::Site, name, |row| row.exists() && row.is_called(name))?)?;
        SiteTable::from(&site.settings).only_page()?;
        rule.claim(&table, |name| site.is_called(name)).map(|claim| (claim, site.id.clone()))
    }
}
