//! Decides what a request does to the definitions.
//!
//! The parent module defines sources, declarations and silent sources. A *place* is an index into `Catalog::rows`,
//! except in the field `Definition::place`, which orders the feeds.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    fmt,
};

use serde_json::{Value, json};

use super::{Definition, Kind, State, file_name, fingerprint, name_in, name_key};

/// Most former names that are remembered for a site.
const FORMER_NAMES_MAX: usize = 16;

/// The definitions that a change may concern. The store reads them, and writes those that differ afterwards.
#[derive(Debug, Default)]
pub struct Catalog {
    /// Rows are only added at the end.
    pub rows: Vec<Definition>,
    /// The sources that have lost a declaration to another, and must declare again when they return.
    pub overruled: BTreeSet<String>,
    /// Places in `rows` by [`name_key`].
    by_key: HashMap<String, BTreeSet<usize>>,
    /// Those of the names in the request that stored items have as their site.
    pub(super) with_items: HashSet<String>,
    pub(super) now_ms: i64,
}

/// What the author of a change has seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expected {
    /// It does not matter.
    Anything,
    /// There is no such definition.
    Absent,
    /// There is one.
    Present,
    /// The definition has this version.
    Version(u64),
}

/// Why a change is refused. Each has the reason and the remedy in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// There is no such definition.
    Missing(String),
    /// It is not as [`Expected`].
    Changed(String),
    /// It contradicts a file or another definition.
    Conflict(String),
    /// It can be repeated when a rename has been carried out.
    Busy(String),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Missing(text) | Self::Changed(text) | Self::Conflict(text) | Self::Busy(text)) = self;
        f.write_str(text)
    }
}

impl Expected {
    /// Checks the condition against the stored definition.
    pub fn check(self, kind: Kind, name: &str, found: Option<&Definition>) -> Result<(), Refusal> {
        let kind = kind.name();
        Err(Refusal::Changed(match (self, found) {
            (Self::Absent, Some(_)) => format!("there is a {kind} {name:?} already"),
            (Self::Present | Self::Version(_), None) => {
                format!("the {kind} {name:?} has been renamed or removed meanwhile")
            }
            (Self::Version(version), Some(found)) if version != found.version => {
                format!("somebody else has changed the {kind} {name:?} meanwhile; look at it, and edit it again")
            }
            _ => return Ok(()),
        }))
    }
}

impl Definition {
    /// Returns a site of which only the name is known.
    pub fn undefined(name: &str) -> Self {
        blank(Kind::Site, name, name.to_owned())
    }

    /// Refuses a change that only a file can make.
    pub fn check_own(&self, verb: &str) -> Result<(), Refusal> {
        let owners: Vec<_> = self.declarations.iter().map(|declaration| declaration.label.as_str()).collect();
        if owners.is_empty() {
            return Ok(());
        }
        let kind = self.kind.name();
        let name = &self.name;
        let owners = owners.join(", ");
        Err(Refusal::Conflict(format!(
            "the {kind} {name:?} comes from the file of {owners}: {verb} it there, and restart"
        )))
    }

    /// Notes that a removed site gets items again, although nobody has defined it.
    pub fn lift_removal(&mut self) {
        if self.state == State::Removed {
            self.state = State::Undefined;
            self.is_retiring = false;
            self.settings = Value::Null;
        }
    }

    /// Asks for a run. The time identifies the request, so it rises even if the clock does not.
    pub(super) fn want(&mut self, now_ms: i64) {
        self.wanted_at_ms = now_ms.max(self.wanted_at_ms + 1);
    }

    pub(super) fn remove(&mut self, now_ms: i64) {
        self.state = State::Removed;
        self.is_retiring = self.kind.has_items();
        self.want(now_ms);
        self.declarations.clear();
        self.owner = None;
        // A removed row keeps no secret.
        if !self.settings.is_null() {
            self.settings = json!({});
        }
    }
}

impl Catalog {
    /// Begins with stored rows. `with_items` are those of the names in the request that stored items have as their
    /// site.
    pub fn new(rows: Vec<Definition>, with_items: HashSet<String>, now_ms: i64) -> Self {
        let mut catalog = Self { rows, with_items, now_ms, ..Self::default() };
        (0..catalog.rows.len()).for_each(|place| catalog.index(place));
        catalog
    }

    /// Returns the active or paused definition of this name.
    pub fn get(&self, kind: Kind, name: &str) -> Option<&Definition> {
        self.rows.get(self.existing(kind, name)?)
    }

    /// Returns a site that only its items tell of, unless it was removed.
    pub fn undefined(&self, name: &str) -> Option<Definition> {
        let is_known = |row: &Definition| {
            (row.name == name && row.state != State::Undefined) || row.moving_from.as_deref() == Some(name)
        };
        (self.with_items.contains(name) && self.find(Kind::Site, name, is_known).is_none())
            .then(|| Definition::undefined(name))
    }

    /// Says that there is no such definition, and what it is called now if it was renamed.
    pub fn missing(&self, kind: Kind, name: &str) -> Refusal {
        let had_name =
            |row: &Definition| row.kind == kind && row.exists() && row.former_names.iter().any(|it| it == name);
        match self.find(kind, name, had_name).and_then(|place| self.rows.get(place)) {
            Some(row) => Refusal::Missing(format!("the site {name:?} is called {:?} now", row.name)),
            None => missing(kind, name),
        }
    }

    /// Adds or replaces the definition `name` with checked settings. If they have another name, it is renamed.
    pub fn put(&mut self, kind: Kind, name: &str, settings: Value, expected: Expected) -> Result<Definition, Refusal> {
        let new_name = name_in(&settings).unwrap_or(name).to_owned();
        let found = self.get(kind, name);
        expected.check(kind, name, found)?;
        found.map_or(Ok(()), |found| found.check_own("edit"))?;
        let place = self.existing(kind, name);
        if new_name != name {
            self.check_rename(kind, name, &new_name)?;
            self.link_rules();
        }
        if place.is_none() || new_name != name {
            self.check_free(kind, &new_name, place)?;
        }
        let is_new = place.is_none();
        let now_ms = self.now_ms;
        let place = place.unwrap_or_else(|| self.vacancy(kind, name));
        self.rows.get_mut(place).filter(|_| is_new).into_iter().for_each(|row| row.place = now_ms);
        self.unlink_if_moved(place, &settings);
        self.set(place, &new_name, settings)?;
        self.rows.get(place).cloned().ok_or_else(|| missing(kind, name))
    }

    /// Removes a definition, or retires the items of an undefined site. Only `silent` sources may declare it.
    pub fn remove(
        &mut self,
        kind: Kind,
        name: &str,
        expected: Expected,
        silent: &[String],
    ) -> Result<Definition, Refusal> {
        let place = match self.existing(kind, name) {
            Some(place) => place,
            None if kind == Kind::Site && self.undefined(name).is_some() => self.vacancy(kind, name),
            None => return Err(self.missing(kind, name)),
        };
        let row = self.rows.get_mut(place).ok_or_else(|| missing(kind, name))?;
        if row.exists() {
            expected.check(kind, name, Some(row))?;
        }
        if row.declarations.iter().any(|declaration| !silent.contains(&declaration.source)) {
            row.check_own("remove")?;
        }
        self.overruled.extend(row.declarations.iter().map(|declaration| declaration.source.clone()));
        row.remove(self.now_ms);
        Ok(row.clone())
    }

    /// Pauses or resumes a definition. While files differ, several unnamed rules may be listed under one name, such as
    /// `alerts[0]`. All of them are changed.
    pub fn set_paused(&mut self, kind: Kind, name: &str, is_paused: bool) -> Result<Definition, Refusal> {
        let state = if is_paused { State::Paused } else { State::Active };
        let is_meant = |row: &&mut Definition| row.kind == kind && row.name == name && row.exists();
        for row in self.rows.iter_mut().filter(is_meant).filter(|row| row.state != state) {
            row.state = state;
            if !is_paused {
                row.want(self.now_ms);
            }
        }
        self.existing_mut(kind, name).map(|row| row.clone())
    }

    /// Asks for a run of a site now.
    pub fn check_now(&mut self, name: &str) -> Result<Definition, Refusal> {
        let now_ms = self.now_ms;
        let row = self.existing_mut(Kind::Site, name)?;
        if row.state == State::Paused {
            return Err(Refusal::Conflict(format!("the site {name:?} is paused; resume it, and it runs at once")));
        }
        row.want(now_ms);
        Ok(row.clone())
    }

    fn existing_mut(&mut self, kind: Kind, name: &str) -> Result<&mut Definition, Refusal> {
        if kind == Kind::Site && self.undefined(name).is_some() {
            let text =
                format!("only the items of {name:?} are known, so it can only be removed, or added with its address");
            return Err(Refusal::Conflict(text));
        }
        let refusal = self.missing(kind, name);
        self.existing(kind, name).and_then(|place| self.rows.get_mut(place)).ok_or(refusal)
    }

    fn check_rename(&self, kind: Kind, name: &str, new_name: &str) -> Result<(), Refusal> {
        let row = self.get(kind, name).ok_or_else(|| missing(kind, name))?;
        if kind == Kind::Feed {
            let text =
                "a feed cannot be renamed, because the ids of its items contain the name; remove it and add another";
            return Err(Refusal::Conflict(text.into()));
        }
        self.check_settled(kind, new_name)?;
        if row.kind == Kind::Site && self.with_items.contains(new_name) {
            return Err(Refusal::Conflict(format!(
                "there are items of a site {new_name:?} already; choose another name"
            )));
        }
        Ok(())
    }

    /// Refuses a name that another definition has. `own` is the place of the definition that is to get the name.
    fn check_free(&self, kind: Kind, name: &str, own: Option<usize>) -> Result<(), Refusal> {
        let clashes = |row: &Definition| match (kind, row.kind) {
            (Kind::Site, Kind::Site) => row.exists() && file_name(&row.name) == file_name(name),
            // The items of both would get the same ids.
            (Kind::Feed, Kind::Site) if row.id == name && row.name != name => true,
            _ => row.exists() && row.name == name,
        };
        match self.related(kind, name).find(|(place, row)| Some(*place) != own && clashes(row)) {
            Some((_, other)) => Err(Refusal::Conflict(format!(
                "the name {name:?} is taken by the {} {:?}; choose another",
                other.kind.name(),
                other.name
            ))),
            None => Ok(()),
        }
    }

    /// Refuses a name that the items of a renamed site may still have.
    fn check_settled(&self, kind: Kind, name: &str) -> Result<(), Refusal> {
        match self.find(kind, name, |row| row.moving_from.as_deref() == Some(name)) {
            Some(_) => Err(busy(name)),
            None => Ok(()),
        }
    }

    /// Returns the place of the active or paused definition of this name.
    pub(super) fn existing(&self, kind: Kind, name: &str) -> Option<usize> {
        self.find(kind, name, |row| row.kind == kind && row.name == name && row.exists())
    }

    /// Returns the place of the latest definition with this name, id or former name that `fits`.
    pub(super) fn find(&self, kind: Kind, name: &str, fits: impl Fn(&Definition) -> bool) -> Option<usize> {
        let found = self.related(kind, name).filter(|(_, row)| fits(row));
        found.max_by_key(|(_, row)| row.wanted_at_ms).map(|(place, _)| place)
    }

    fn related(&self, kind: Kind, name: &str) -> impl Iterator<Item = (usize, &Definition)> {
        let places = self.by_key.get(&name_key(kind, name)).into_iter().flatten();
        places.filter_map(|place| Some((*place, self.rows.get(*place)?)))
    }

    /// Returns the place for a new definition: that of a removed one with this name, or a new row.
    pub(super) fn vacancy(&mut self, kind: Kind, name: &str) -> usize {
        if let Some(place) = self.find(kind, name, |row| row.kind == kind && row.name == name && !row.exists()) {
            return place;
        }
        // The id is the name, unless another row has that id. The ids of sites must also differ as names of folders.
        // That is not required if the site has items already, because their ids are derived from the name.
        let is_taken = |row: &Definition| match (kind, self.with_items.contains(name)) {
            (Kind::Site, false) => file_name(&row.id) == file_name(name),
            (Kind::Site, true) => row.id == name,
            _ => row.kind == kind && row.id == name,
        };
        let id = match self.find(kind, name, is_taken) {
            Some(_) => format!("{name:.50}-{:08x}", fingerprint(&json!([name, self.now_ms])) >> 32),
            None => name.to_owned(),
        };
        self.add(kind, name, id)
    }

    pub(super) fn add(&mut self, kind: Kind, name: &str, id: String) -> usize {
        self.rows.push(blank(kind, name, id));
        self.index(self.rows.len() - 1);
        self.rows.len() - 1
    }

    /// Gives a row its name and its settings, and revives it.
    pub(super) fn set(&mut self, place: usize, name: &str, settings: Value) -> Result<(), Refusal> {
        let Some(row) = self.rows.get(place) else { return Ok(()) };
        if row.exists() && row.name == name && row.settings == settings {
            return Ok(());
        }
        if row.kind.has_items() && (!row.exists() || row.name != name) {
            self.check_settled(row.kind, name)?;
            if let Some(former) = row.moving_from.as_ref().filter(|_| row.name != name) {
                return Err(busy(former));
            }
            self.take_name(place, name);
        }
        let Some(row) = self.rows.get_mut(place) else { return Ok(()) };
        if row.kind == Kind::Site && row.name != name {
            row.former_names.push(row.name.clone());
            row.former_names.drain(..row.former_names.len().saturating_sub(FORMER_NAMES_MAX));
            row.moving_from = Some(row.name.clone());
        }
        if !row.exists() {
            row.state = State::Active;
            row.is_retiring = false;
        }
        row.name = name.to_owned();
        row.settings = settings;
        // A version from the clock is not used again after a restore.
        row.version = (row.version + 1).max(self.now_ms.unsigned_abs());
        row.want(self.now_ms);
        self.index(place);
        Ok(())
    }

    /// Takes a name from the site that had it before. The files that still use it now mean the row at `place`.
    fn take_name(&mut self, place: usize, name: &str) {
        let Some(kind) = self.rows.get(place).map(|row| row.kind) else { return };
        let mut files = Vec::new();
        for other in self.by_key.get(&name_key(kind, name)).into_iter().flatten() {
            let Some(row) = self.rows.get_mut(*other) else { continue };
            row.former_names.retain(|former| former != name);
            if *other != place && row.kind == kind && row.name != name {
                files.extend(row.declarations.extract_if(.., |file| file.name == name));
            }
        }
        let Some(row) = self.rows.get_mut(place) else { return };
        // A row from the API must not become one from files. So the declarations are dropped, and their sources declare
        // again.
        if row.declarations.is_empty() {
            self.overruled.extend(files.into_iter().map(|file| file.source));
        } else {
            files.retain(|file| row.declarations.iter().all(|own| own.source != file.source));
            row.declarations.splice(..0, files);
        }
    }

    fn index(&mut self, place: usize) {
        let Some(row) = self.rows.get(place) else { return };
        for name in [&row.name, &row.id].into_iter().chain(&row.former_names) {
            self.by_key.entry(name_key(row.kind, name)).or_default().insert(place);
        }
    }
}

fn blank(kind: Kind, name: &str, id: String) -> Definition {
    Definition {
        kind,
        id,
        name: name.to_owned(),
        state: State::Undefined,
        settings: Value::Null,
        version: 0,
        wanted_at_ms: 0,
        place: 0,
        former_names: Vec::new(),
        moving_from: None,
        owner: None,
        is_retiring: false,
        declarations: Vec::new(),
        contents: Vec::new(),
    }
}

fn missing(kind: Kind, name: &str) -> Refusal {
    Refusal::Missing(format!("there is no {0} {name:?}; `symphony {0} ls` lists them", kind.name()))
}

fn busy(former_name: &str) -> Refusal {
    Refusal::Busy(format!("the items of {former_name:?} are still getting their new name; try again in a moment"))
}
