//! The sites, feeds and rules that the configuration file of one process declares.

use std::collections::{HashMap, HashSet};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Kind, fingerprint, name_in, name_key, source_key};

/// Limits of a scraper's declaration: its sites, the bytes of one site and of all, and the bytes of an id, a label or a
/// name. A configuration file has at most 1 MiB.
const ENTRIES_MAX: usize = 50_000;
const ENTRY_SIZE_MAX: usize = 2 << 20;
const SIZE_MAX: usize = 16 << 20;
const TEXT_SIZE_MAX: usize = 200;

/// The start of the id of a web node, and of a scraper.
const NODE: &str = "node-";
const SCRAPER: &str = "scraper-";

/// One table of a configuration file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Entry {
    /// What it describes.
    pub kind: Kind,
    /// Its name; `alerts[N]` for a rule without one.
    pub name: String,
    /// Its keys, with `name` and without defaults.
    pub settings: Value,
}

/// The files of one process.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Source {
    /// `scraper-HEX` or `node-N`.
    pub id: String,
    /// A name for people.
    pub label: String,
    /// The sites of a scraper, or the feeds and rules of a web node.
    pub entries: Vec<Entry>,
}

impl Source {
    /// Returns the source of a web node.
    pub fn for_node(node: u16, entries: Vec<Entry>) -> Self {
        Self { id: format!("{NODE}{node}"), label: format!("node {node}"), entries }
    }

    /// Returns the number of the web node with the id of a source.
    pub fn node(id: &str) -> Option<u16> {
        id.strip_prefix(NODE)?.parse().ok()
    }

    /// Returns a text that changes with the label and the entries.
    pub fn digest(&self) -> String {
        format!("{:016x}", fingerprint(&json!([self.label, self.entries])))
    }

    /// Returns the keys of the definitions that this declaration may concern.
    pub fn keys(&self) -> Vec<String> {
        let names = self.entries.iter().zip(self.identities()).map(|(entry, name)| name_key(entry.kind, &name));
        names.chain([source_key(&self.id)]).collect()
    }

    /// Checks the kinds, and the sizes of what a scraper has sent. The error is the reason in words.
    pub fn check(&self) -> Result<(), String> {
        if Self::node(&self.id).is_some() {
            let has_site = self.entries.iter().any(|entry| entry.kind == Kind::Site);
            return if has_site { Err("a web node declares no sites".into()) } else { Ok(()) };
        }
        let is_plain = |text: &str| (1..=TEXT_SIZE_MAX).contains(&text.len()) && !text.contains(char::is_control);
        if !self.id.starts_with(SCRAPER) || !is_plain(&self.id) || !is_plain(&self.label) {
            return Err(format!("a scraper needs an id \"{SCRAPER}…\" and a label, of up to {TEXT_SIZE_MAX} bytes"));
        }
        let mut names = HashSet::new();
        let mut size = 0;
        for Entry { kind, name, settings } in &self.entries {
            let own_size = settings.to_string().len();
            size += own_size;
            if *kind != Kind::Site {
                return Err("a scraper declares only sites".into());
            } else if !is_plain(name) || name_in(settings) != Some(name) {
                return Err(format!("a site needs a name of up to {TEXT_SIZE_MAX} bytes, also in its settings"));
            } else if !names.insert(name) {
                return Err(format!("the site {name:?} is declared twice"));
            } else if own_size > ENTRY_SIZE_MAX || size > SIZE_MAX || names.len() > ENTRIES_MAX {
                return Err(format!(
                    "a scraper declares up to {ENTRIES_MAX} sites of {ENTRY_SIZE_MAX} bytes, and {SIZE_MAX} bytes in all"
                ));
            }
        }
        Ok(())
    }

    /// Returns what identifies each entry in every file: its name, or else its content. The place of a rule without a
    /// name changes whenever one above it is added.
    pub(super) fn identities(&self) -> Vec<String> {
        let mut duplicates: HashMap<u64, usize> = HashMap::new();
        let identity = |entry: &Entry| {
            if is_named(&entry.settings) {
                return entry.name.clone();
            }
            let content = fingerprint(&entry.settings);
            format!("unnamed-{content:016x}-{}", duplicates.entry(content).and_modify(|count| *count += 1).or_default())
        };
        self.entries.iter().map(identity).collect()
    }
}

pub(super) fn is_named(settings: &Value) -> bool {
    name_in(settings).is_some()
}
