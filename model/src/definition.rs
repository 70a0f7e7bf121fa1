//! Sites, feeds and rules as rows of the database. They come from the API, or from the files of processes.
//!
//! - A *definition* is one site, feed or rule.
//! - A *source* is a process with a configuration file: a scraper for sites, and a web node for feeds and rules.
//! - A *declaration* is the entry for a definition in the file of one source. A definition from the API has none.
//! - A declaration's *content* is the hash of its settings. If the files disagree, one content *counts*: its settings
//!   are in force. The module `declare` decides which.
//! - A *silent* source is a scraper that has left, or has not polled the leader for 20 s. Its declarations stay, but do
//!   not keep a user or another source from removing a definition.

mod catalog;
mod declare;
mod names;
mod ownership;
mod source;
mod tables;
#[cfg(test)]
mod tests;
mod view;

use std::{any::Any, collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::{
    catalog::{Catalog, Expected, Refusal},
    names::Names,
    ownership::Claim,
    source::{Entry, Source},
    tables::{FeedTable, RuleTable, SiteTable},
    view::{DeclaredBy, DefinitionQuery, DefinitionView, SettingsRequest},
};

/// The sites that the application manages, by their names. Each has what the application has read from its definition.
pub type ManagedSites = BTreeMap<String, Arc<dyn Any + Send + Sync>>;

/// What a definition describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A website: `[[scraper.sites]]`.
    Site,
    /// The price lists of a supplier: `[[feeds]]`.
    Feed,
    /// Which changes are reported: `[[alerts]]`.
    Rule,
}

/// The state of a site, a feed or a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "DefinitionState")]
pub enum State {
    /// It is in force.
    Active,
    /// It has no effect until it is resumed.
    Paused,
    /// It was removed. The row stays, so that the same name gets its id again.
    Removed,
    /// A site without settings, whose items come from another publisher.
    Undefined,
}

/// A site, a feed or a rule. The database stores this as JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Definition {
    /// What it describes.
    pub kind: Kind,
    /// Never changes. The ids of a site's items are derived from it.
    pub id: String,
    /// Name in items, pages and commands.
    pub name: String,
    /// Whether it is active, paused or removed.
    pub state: State,
    /// A [`SiteTable`], [`FeedTable`] or [`RuleTable`] as it is stored. Null for a site that is known only by its items.
    pub settings: Value,
    /// Rises with each change of the settings or the name.
    pub version: u64,
    /// When a run was last asked for, or when it was removed, by the database's clock. It only rises.
    pub wanted_at_ms: i64,
    /// Order among the feeds: the place in a file, or the time of creation.
    pub place: i64,
    /// The earlier names of a site, the latest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_names: Vec<String>,
    /// Id of the managed site that owns this rule, once their names no longer tell it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// A former name that items or changes may still have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving_from: Option<String>,
    /// Whether it is removed, and may still have items on sale.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_retiring: bool,
    /// The files that have it, the one that has changed last at the end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub declarations: Vec<Declaration>,
    /// The contents from files that have counted, the present one last. A new source with one of them changes nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    contents: Vec<u64>,
}

/// An entry of one source's file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Declaration {
    /// [`Source::id`].
    pub source: String,
    /// [`Source::label`].
    pub label: String,
    /// The name in that file, which may be a former one.
    name: String,
    settings: Value,
    /// Fingerprint of the settings.
    content: u64,
    place: i64,
}

impl Kind {
    /// All kinds.
    pub const ALL: [Self; 3] = [Self::Site, Self::Feed, Self::Rule];

    /// Returns the name in JSON, in commands and in the database.
    pub fn name(self) -> &'static str {
        match self {
            Self::Site => "site",
            Self::Feed => "feed",
            Self::Rule => "rule",
        }
    }

    /// Returns the path of the list in the API.
    pub fn path(self) -> String {
        format!("/v1/{}s", self.name())
    }

    /// Returns whether items carry the name. Sites and feeds share their names.
    pub fn has_items(self) -> bool {
        self != Self::Rule
    }
}

impl State {
    /// Returns the name in JSON and in the database.
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Paused => "paused",
            Self::Removed => "removed",
            Self::Undefined => "undefined",
        }
    }
}

impl Definition {
    /// Returns whether it is active or paused.
    pub fn exists(&self) -> bool {
        matches!(self.state, State::Active | State::Paused)
    }

    /// Returns whether a new name or the removal has not reached all items yet.
    pub fn is_busy(&self) -> bool {
        self.moving_from.is_some() || self.is_retiring
    }

    /// Returns whether a file has the content that counts.
    pub fn counts(&self, declaration: &Declaration) -> bool {
        self.contents.last() == Some(&declaration.content)
    }

    /// Makes it a definition of the API, which stays when the files drop it.
    pub fn disown(&mut self) {
        self.declarations.clear();
        self.contents.clear();
    }

    /// Returns the keys by which the database finds this row.
    pub fn keys(&self) -> Vec<String> {
        let names = [&self.name, &self.id].into_iter().chain(&self.former_names);
        let mut keys: Vec<_> = names.map(|name| name_key(self.kind, name)).collect();
        keys.extend(self.declarations.iter().map(|declaration| source_key(&declaration.source)));
        let removed = (self.state == State::Removed && self.kind.has_items()).then_some(&self.name);
        keys.extend(self.former_names.iter().chain(removed).map(|name| Names::key(name)));
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    /// Says how the files of this definition differ, if they do. `nodes` are the web nodes that have declared their
    /// files. Each of them should have every feed and rule that one has. The files of `silent` sources do not matter.
    pub fn disagreement(&self, nodes: &[String], silent: &[String]) -> Option<String> {
        let heard = self.declarations.iter().filter(|declaration| !silent.contains(&declaration.source));
        let (same, other): (Vec<_>, Vec<_>) = heard.partition(|declaration| self.counts(declaration));
        let labels = |files: &[&Declaration]| files.iter().map(|file| &*file.label).collect::<Vec<_>>().join(", ");
        let lacks = |node: &&String| self.declarations.iter().all(|declaration| declaration.source != **node);
        let is_shared = self.kind != Kind::Site && !self.declarations.is_empty();
        let lacking: Vec<_> = nodes.iter().filter(lacks).filter(|_| is_shared).map(|id| id.replace('-', " ")).collect();
        let parts = [
            (!other.is_empty()).then(|| format!("differs in the file of {}", labels(&other))),
            (!lacking.is_empty()).then(|| format!("is missing in the file of {}", lacking.join(", "))),
        ];
        let parts: Vec<_> = parts.into_iter().flatten().collect();
        let counting = if same.is_empty() { "a scraper that is away".to_owned() } else { labels(&same) };
        let kind = self.kind.name();
        let name = &self.name;
        (!parts.is_empty()).then(|| format!("{kind} {name:?} {}; that of {counting} counts", parts.join(" and ")))
    }
}

/// Returns the name in the settings of any kind. Only a rule of a file may lack one.
pub fn name_in(settings: &Value) -> Option<&str> {
    settings.get("name")?.as_str()
}

/// Returns the key of all definitions that have or had this name or id, or one that is the same as a file name.
pub fn name_key(kind: Kind, name: &str) -> String {
    let scope = if kind.has_items() { "site" } else { "rule" };
    format!("{scope}:{:.100}", file_name(name).unwrap_or_else(|| name.to_owned()))
}

/// Returns the key of all definitions that a source declares.
pub fn source_key(source: &str) -> String {
    format!("source:{source}")
}

/// Returns the name of a site as a file name; none if it has no letter or digit, or more than 64 characters.
pub fn file_name(name: &str) -> Option<String> {
    let plain: String = name.chars().map(|c| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' }).collect();
    let plain = plain.trim_matches('-').to_lowercase();
    (!plain.is_empty() && plain.len() <= 64).then_some(plain)
}

/// Returns the hash of a value. The order of keys does not matter.
fn fingerprint(value: &Value) -> u64 {
    let mut sorted = value.clone();
    sorted.sort_all_objects();
    crate::text::fnv(sorted.to_string().as_bytes())
}
