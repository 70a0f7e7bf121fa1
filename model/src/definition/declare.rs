//! Decides what a declaration does to the definitions.
//!
//! A definition exists while some source declares it. The content that has changed last counts. So neither a restart
//! nor a failover changes anything, and a source that is away has removed nothing.
//!
//! The parent module defines the terms. When a source declares its file, the entries are compared with its earlier
//! ones:
//!
//! 1. An entry that it had before is *renewed*. If the settings have changed, they count from now on.
//! 2. A dropped and an added site are one *renamed* site if only these two have the same settings apart from the name,
//!    or else the same start pages.
//! 3. Any other dropped entry is *withdrawn*. The definition is removed if only silent sources still declare it.
//! 4. Any other added entry *joins* the definition of its name, or creates it. If other files have it already, settings
//!    that have counted before, or that one of them declares, change nothing. So a new scraper with an old file undoes
//!    no edit.
//!
//! If the leader's file won instead, a rule would change with each failover between two nodes whose files differ.

use std::collections::{HashMap, HashSet};

use serde_json::{Value, json};

use super::{
    Catalog, Declaration, Definition, Entry, Kind, Refusal, RuleTable, SiteTable, Source, fingerprint, source::is_named,
};
use crate::secret::PLACEHOLDER;

/// Most contents that are remembered for a definition.
const CONTENTS_MAX: usize = 16;

/// Declarations of a definition above which those of silent sources are forgotten. A scraper without a lasting folder
/// is a new source at each start.
const DECLARATIONS_KEPT: usize = 16;

/// An entry of the source that declares.
struct Declared<'a> {
    entry: &'a Entry,
    identity: String,
    file: Declaration,
}

impl Catalog {
    /// Replaces the entries of a source. An entry that it drops is dropped for the `silent` sources too.
    ///
    /// The rows must be those with [`Source::keys`]. After an error, they must not be stored.
    pub fn declare(&mut self, source: &Source, silent: &[String]) -> Result<(), Refusal> {
        let mut before = self.declared_by(source);
        let mut added = Vec::new();
        let mut kept = Vec::new();
        for declared in entries(source) {
            match before.remove(&(declared.entry.kind, declared.identity.clone())) {
                Some(place) => kept.push((place, declared.file)),
                None => added.push(declared),
            }
        }
        for (place, file) in kept {
            self.renew(place, file)?;
        }
        let mut dropped: Vec<_> = before.into_values().collect();
        dropped.sort_unstable();
        for likeness in [without_name, start] {
            self.rename(&mut dropped, &mut added, likeness)?;
        }
        for place in dropped {
            self.withdraw(place, &source.id, silent)?;
        }
        // Entries with the present name of a definition join first. If the file also has a former name of that site,
        // that entry then becomes another site, because a source declares each row only once.
        added.sort_by_key(|declared| self.existing(declared.entry.kind, &declared.entry.name).is_none());
        added.into_iter().try_for_each(|declared| self.join(declared, silent))
    }

    /// Returns the places of the rows that a source has declared so far, by kind and identity.
    ///
    /// If the source has declared a site under a former name, and its file now has the present name, the old
    /// declaration is forgotten: the source has followed a rename.
    fn declared_by(&mut self, source: &Source) -> HashMap<(Kind, String), usize> {
        let sites = source.entries.iter().filter(|entry| entry.kind == Kind::Site);
        let names: HashSet<_> = sites.map(|entry| &entry.name).collect();
        let mut places = HashMap::new();
        for (place, row) in self.rows.iter_mut().enumerate() {
            let Some(file) = row.declarations.iter().find(|file| file.source == source.id) else { continue };
            if file.name != row.name && names.contains(&row.name) {
                row.declarations.retain(|file| file.source != source.id);
            } else {
                places.insert((row.kind, if is_named(&file.settings) { &file.name } else { &row.id }.clone()), place);
            }
        }
        places
    }

    /// Replaces a source's declaration. It counts from now on if it has changed.
    fn renew(&mut self, place: usize, file: Declaration) -> Result<(), Refusal> {
        let Some(row) = self.rows.get_mut(place) else { return Ok(()) };
        let Some(old) = row.declarations.iter_mut().find(|old| old.source == file.source) else { return Ok(()) };
        if (&old.name, old.content) != (&file.name, file.content) {
            row.declarations.retain(|old| old.source != file.source);
            row.declarations.push(file);
            return self.adopt(place);
        }
        if old.place != file.place {
            row.place = file.place;
        }
        *old = file;
        Ok(())
    }

    /// Takes a dropped and an added site for one renamed site, if no other has the same `likeness`, which is a hash of
    /// some settings. Removes such pairs from both lists.
    fn rename(
        &mut self,
        dropped: &mut Vec<usize>,
        added: &mut Vec<Declared<'_>>,
        likeness: fn(&Value) -> u64,
    ) -> Result<(), Refusal> {
        let Some(source) = added.first().map(|declared| declared.file.source.clone()) else { return Ok(()) };
        let mut alike: HashMap<u64, (Vec<usize>, Vec<&Declared<'_>>)> = HashMap::new();
        for place in dropped.iter() {
            let files = self.rows.get(*place).filter(|row| row.kind == Kind::Site).map(|row| &row.declarations);
            if let Some(file) = files.into_iter().flatten().find(|file| file.source == source) {
                alike.entry(likeness(&file.settings)).or_default().0.push(*place);
            }
        }
        for declared in added.iter().filter(|declared| declared.entry.kind == Kind::Site) {
            if let Some((_, new)) = alike.get_mut(&likeness(&declared.entry.settings)) {
                new.push(declared);
            }
        }
        let mut places = HashSet::new();
        let mut names = HashSet::new();
        for (old, new) in alike.values() {
            let ([place], [declared]) = (old.as_slice(), new.as_slice()) else { continue };
            let name = &declared.entry.name;
            let is_return = self.rows.get(*place).is_some_and(|row| row.former_names.contains(name));
            let is_taken = self.find(Kind::Site, name, |row| row.exists() && row.name == *name).is_some();
            if !is_taken && (is_return || !self.with_items.contains(name)) {
                self.renew(*place, declared.file.clone())?;
                places.insert(*place);
                names.insert(name.clone());
            }
        }
        dropped.retain(|place| !places.contains(place));
        added.retain(|declared| !names.contains(&declared.entry.name));
        Ok(())
    }

    /// Drops the declarations of a source and of the silent ones.
    fn withdraw(&mut self, place: usize, source: &str, silent: &[String]) -> Result<(), Refusal> {
        let Some(row) = self.rows.get_mut(place) else { return Ok(()) };
        row.declarations.retain(|file| file.source != source);
        self.overruled
            .extend(row.declarations.extract_if(.., |file| silent.contains(&file.source)).map(|it| it.source));
        if row.declarations.is_empty() {
            row.remove(self.now_ms);
        } else if !row.declarations.iter().any(|file| row.counts(file) && file.name == row.name) {
            return self.adopt(place);
        }
        Ok(())
    }

    /// Adds a source's first declaration of a definition. Content that is known already is no change.
    fn join(&mut self, Declared { entry, identity, file }: Declared<'_>, silent: &[String]) -> Result<(), Refusal> {
        let Entry { kind, name, settings } = entry;
        let is_own = |row: &Definition| row.declarations.iter().any(|other| other.source == file.source);
        let had_name = |row: &Definition| {
            row.exists() && row.former_names.contains(name) && start(&row.settings) == start(settings) && !is_own(row)
        };
        let place = if is_named(settings) {
            let found = self.existing(*kind, name).or_else(|| self.find(*kind, name, had_name));
            found.unwrap_or_else(|| self.vacancy(*kind, name))
        } else {
            self.find(*kind, &identity, |row| row.id == identity).unwrap_or_else(|| self.add(*kind, name, identity))
        };
        let Some(row) = self.rows.get_mut(place) else { return Ok(()) };
        // `take_name` may have moved a declaration of this source to this row already.
        row.declarations.retain(|other| other.source != file.source);
        let is_known =
            row.contents.contains(&file.content) || row.declarations.iter().any(|other| other.content == file.content);
        if row.declarations.is_empty() || !is_known {
            row.declarations.push(file);
            self.adopt(place)?;
        } else {
            row.declarations.insert(0, file);
        }
        if let Some(row) = self.rows.get_mut(place).filter(|row| row.declarations.len() > DECLARATIONS_KEPT) {
            let contents = row.contents.last().copied();
            let counting = row.declarations.iter().rfind(|file| Some(file.content) == contents).cloned();
            let is_needless =
                |file: &mut Declaration| silent.contains(&file.source) && Some(&*file) != counting.as_ref();
            self.overruled.extend(row.declarations.extract_if(.., is_needless).map(|file| file.source));
        }
        Ok(())
    }

    /// Lets the last declaration of a row count.
    fn adopt(&mut self, place: usize) -> Result<(), Refusal> {
        let Some(row) = self.rows.get_mut(place) else { return Ok(()) };
        let Some(Declaration { name, mut settings, content, place: order, .. }) = row.declarations.last().cloned()
        else {
            return Ok(());
        };
        if row.kind == Kind::Rule {
            settings = with_kept_secrets(&settings, &row.settings);
            row.owner = None;
        }
        row.place = order;
        row.contents.retain(|known| *known != content);
        row.contents.push(content);
        row.contents.drain(..row.contents.len().saturating_sub(CONTENTS_MAX));
        self.set(place, &name, settings)
    }
}

fn entries(source: &Source) -> impl Iterator<Item = Declared<'_>> {
    let mut feeds = 0;
    source.entries.iter().zip(source.identities()).map(move |(entry, identity)| {
        feeds += i64::from(entry.kind == Kind::Feed);
        let file = Declaration {
            source: source.id.clone(),
            label: source.label.clone(),
            name: entry.name.clone(),
            settings: entry.settings.clone(),
            content: fingerprint(&entry.settings),
            place: if entry.kind == Kind::Feed { feeds } else { 0 },
        };
        Declared { entry, identity, file }
    })
}

/// Returns the settings of a rule with the secrets of the `stored` ones. A rule that was printed as TOML has placeholders.
fn with_kept_secrets(settings: &Value, stored: &Value) -> Value {
    let mut rule = RuleTable::from(settings);
    let stored = RuleTable::from(stored);
    if rule.webhook.as_deref() == Some(PLACEHOLDER) {
        rule.webhook = stored.webhook.clone().or(rule.webhook);
    }
    // A kept header goes only where it went before.
    let kept_headers = stored.headers.filter(|_| rule.webhook == stored.webhook).unwrap_or_default();
    for (name, value) in rule.headers.iter_mut().flatten().filter(|(_, value)| *value == PLACEHOLDER) {
        kept_headers.get(name).into_iter().for_each(|kept| value.clone_from(kept));
    }
    if let Some(urls) = &mut rule.notify {
        crate::alert::destination::reveal(urls, stored.notify.as_ref());
    }
    json!(rule)
}

fn without_name(settings: &Value) -> u64 {
    fingerprint(&json!(SiteTable { name: None, ..settings.into() }))
}

/// Returns the fingerprint of the start addresses, in any order.
fn start(settings: &Value) -> u64 {
    SiteTable::from(settings).urls().iter().map(|url| fingerprint(&json!(url))).fold(0, u64::wrapping_add)
}
