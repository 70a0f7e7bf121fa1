//! Chooses the columns that identify an item, and makes its id from them.
//!
//! A feed's first list decides its key. That is the first of these which is filled and unique in the sample:
//!
//! 1. An article number, or the EAN.
//! 2. The article number or Shopify's handle, with the columns of variants, such as size and colour.
//! 3. The article number, and the EAN or the name in rows without one.
//! 4. The name, unless the article number has only a few faults.
//!
//! If many rows still share the key, columns of text left of the price are added to it. The feed keeps its key until
//! the setting `key` or `columns` names another.
//!
//! The *faults* of a key are the rows of the sample in which it is empty or repeats an earlier row. If every key has
//! some, the *usable* key with the fewest repetitions is taken. Among 100 rows, a usable key is empty in at most 10, and
//! repeated in fewer than 50.

use std::collections::{BTreeMap, HashSet};

use sha2::{Digest as _, Sha256};
use symphony_model::feed::{ColumnRole, FeedSettings};
use symphony_model::lists::{EmptyKeyCells, FeedMemory, KeyColumn, ListKey};

use super::{
    headings::Headings,
    roles::{self, KEYS, first_choice},
    sample::{Sample, hash},
};
use crate::{
    cell::{CellProblem, Row},
    remarks::Remarks,
    values::identifier::{gtin, intact},
    vocabulary::ARTICLE,
};

/// The id of an item.
pub type ItemId = [u8; 16];

/// The column of each role.
pub type Roles = BTreeMap<ColumnRole, usize>;

/// A column, and the role that it has in a key.
#[derive(Clone, Copy, Debug)]
struct KeyPart {
    column: usize,
    role: Option<ColumnRole>,
}

/// The columns that identify an item.
#[derive(Clone, Debug, Default)]
pub struct Key {
    parts: Vec<KeyPart>,
    /// The column that identifies a row in which all `parts` are empty.
    spare: Option<KeyPart>,
    /// Whether a cell that is merged with the one above counts as empty.
    ignores_merged: bool,
}

/// The rows of a sample that a key fails to tell apart.
#[derive(Clone, Copy)]
struct Faults {
    empty: usize,
    repeated: usize,
}

impl Key {
    /// Returns the key that the feed already uses, or else one that is filled and unique. Puts the columns of the
    /// article number, the EAN and the name into `roles`.
    pub(crate) fn choose(
        headings: &Headings,
        sample: &Sample,
        settings: &FeedSettings,
        memory: &FeedMemory,
        roles: &mut Roles,
        remarks: &mut Remarks,
    ) -> Self {
        let numbers = assign_labels(headings, sample, settings, roles);
        let known = match memory {
            _ if !headings.key.is_empty() => Some(Self::from_setting(headings, settings, memory, roles)),
            FeedMemory::New => None,
            FeedMemory::Items => {
                let part = |role| Some(KeyPart { column: first_column(headings, settings, role)?, role: Some(role) });
                KEYS.into_iter().find_map(part).map(|part| Self { parts: vec![part], ..Self::default() })
            }
            FeedMemory::Reading(last) => Self::remembered(&last.key, headings, settings, roles),
        };
        let key = known.unwrap_or_else(|| {
            let key =
                Self::by_cells(headings, sample, &numbers, roles, settings.columns.contains_key(&ColumnRole::Sku));
            if key.parts.len() > 1
                || key.spare.is_some()
                || key.first() != numbers.first().copied().unwrap_or(key.first())
            {
                let names: Vec<_> = key.columns().map(|column| headings.name_of(column)).collect();
                let spare =
                    key.spare.map(|part| format!(", or by {} where that is empty", headings.name_of(part.column)));
                remarks.note(format!(
                    "an item is identified by column {}{}",
                    names.join(" and "),
                    spare.unwrap_or_default()
                ));
            }
            key
        });
        if let Some(KeyPart { column, .. }) = key.parts.iter().find(|part| part.role == Some(ColumnRole::Sku)) {
            roles.retain(|_, taken| taken != column);
            roles.insert(ColumnRole::Sku, *column);
        }
        key
    }

    /// Returns its columns, without the spare one.
    pub fn columns(&self) -> impl Iterator<Item = usize> {
        self.parts.iter().map(|part| part.column)
    }

    /// Returns its first column.
    pub fn first(&self) -> usize {
        self.columns().next().unwrap_or_default()
    }

    /// Returns the columns that identify a row.
    pub(crate) fn columns_in(&self, row: &Row) -> impl Iterator<Item = usize> {
        self.parts_in(row).iter().map(|part| part.column)
    }

    /// Returns the id of the item that a row is about, even if the row is bad; none if its key is empty.
    ///
    /// # Errors
    /// The key is damaged, so the row may be about any item.
    pub(crate) fn id(&self, feed: &str, row: &Row) -> Result<Option<ItemId>, CellProblem> {
        let mut hash = Sha256::new().chain_update("feed\0").chain_update(feed);
        let mut is_empty = true;
        for KeyPart { column, role } in self.parts_in(row) {
            hash.update([0]);
            let Some(cell) = row.cell(*column).filter(|it| !(it.is_merged && self.ignores_merged)) else { continue };
            let key = if *role == Some(ColumnRole::Gtin) {
                gtin(cell).map(|it| it.map(|it| format!("{it:0>14}")))
            } else {
                intact(cell).map(|it| Some(it.to_owned()))
            };
            if let Some(key) = key.map_err(|text| CellProblem { column: *column, text })? {
                is_empty &= is_filler(&key);
                hash.update(key);
            }
        }
        Ok(hash.finalize().first_chunk().copied().filter(|_| !is_empty))
    }

    /// Returns the key in the form that is stored for the next list of the feed.
    pub(crate) fn describe(&self, headings: &Headings) -> ListKey {
        let column = |KeyPart { column, role }: &KeyPart| KeyColumn { heading: headings.setting(*column), role: *role };
        let columns = self.parts.iter().map(column).collect();
        let spare = self.spare.as_ref().map(column);
        ListKey { columns, spare, is_set: !headings.key.is_empty(), empty_cells: headings.empty_key_cells }
    }

    fn parts_in(&self, row: &Row) -> &[KeyPart] {
        let is_empty = |column| row.cell(column).is_none_or(|cell| is_filler(&cell.text));
        if self.spare.is_some() && self.columns().all(is_empty) { self.spare.as_slice() } else { &self.parts }
    }

    fn from_setting(headings: &Headings, settings: &FeedSettings, memory: &FeedMemory, roles: &Roles) -> Self {
        // Of all roles, only that of the GTIN changes the id: a GTIN is hashed with 14 digits. So a column keeps or lacks
        // this role as in the last list.
        let is_gtin = |column: usize| {
            let was_gtin = match memory {
                FeedMemory::New => None,
                FeedMemory::Items => Some(first_column(headings, settings, ColumnRole::Gtin) == Some(column)),
                FeedMemory::Reading(last) => {
                    let same = last.key.columns.iter().find(|it| headings.column(&it.heading) == Some(column));
                    same.map(|it| it.role == Some(ColumnRole::Gtin))
                }
            };
            was_gtin.unwrap_or(roles.get(&ColumnRole::Gtin) == Some(&column))
        };
        let role = |column| role_in(roles, column).filter(|role| *role != ColumnRole::Gtin);
        let part = |column: &usize| {
            let role = if is_gtin(*column) { Some(ColumnRole::Gtin) } else { role(*column) };
            KeyPart { column: *column, role }
        };
        let ignores_merged = headings.empty_key_cells == EmptyKeyCells::Empty;
        Self { parts: headings.key.iter().map(part).collect(), spare: None, ignores_merged }
    }

    /// Returns none if the list lacks a column of the key, or if the settings now ask for another key.
    fn remembered(last: &ListKey, headings: &Headings, settings: &FeedSettings, roles: &Roles) -> Option<Self> {
        let part = |KeyColumn { heading, role }: &KeyColumn| {
            let by_role = role.and_then(|role| roles.get(&role).copied());
            let is_set = role.is_some_and(|role| settings.columns.contains_key(&role));
            let column = if is_set { by_role } else { headings.column(heading).or(by_role) }?;
            Some(KeyPart { column, role: *role })
        };
        let parts = last.columns.iter().map(part).collect::<Option<Vec<_>>>()?;
        let key = Self { parts, spare: last.spare.as_ref().and_then(part), ignores_merged: false };
        let set_sku = roles.get(&ColumnRole::Sku).filter(|_| settings.columns.contains_key(&ColumnRole::Sku));
        let is_overruled = last.is_set || set_sku.is_some_and(|sku| !key.columns().any(|column| column == *sku));
        (!is_overruled && !key.parts.is_empty()).then_some(key)
    }

    /// Returns the best key that is filled and unique in the sample; without one, the best that mostly is.
    fn by_cells(headings: &Headings, sample: &Sample, numbers: &[usize], roles: &Roles, is_sku_set: bool) -> Self {
        let is_used = |column: &usize| (0..sample.rows).any(|row| sample.hash(row, *column).is_some());
        let part = |column: usize| match role_in(roles, column) {
            // "ID" does not take the role from a column "SKU" that has a few gaps.
            None if numbers.contains(&column)
                && !numbers
                    .first()
                    .is_some_and(|it| sample.counts(*it).filled > 0 && is_article_number(headings, *it)) =>
            {
                KeyPart { column, role: Some(ColumnRole::Sku) }
            }
            role => KeyPart { column, role },
        };
        let key = |columns: &[usize], spare: Option<usize>| Self {
            parts: columns.iter().copied().map(part).collect(),
            spare: spare.map(part),
            ignores_merged: false,
        };
        let variants: Vec<_> =
            headings.variants.iter().copied().filter(|it| headings.group.is_some() || is_used(it)).collect();
        let with_variants = |column: usize| key(&[&[column], variants.as_slice()].concat(), None);

        let sku = numbers.first().copied();
        let gtin = roles.get(&ColumnRole::Gtin).copied();
        let name = roles.get(&ColumnRole::Name).copied();
        let number = sku.into_iter().chain(gtin).find(is_used);
        let mut others: Vec<_> = numbers.iter().copied().chain(gtin).collect();
        others.sort_by_key(|column| headings.is_inferred(*column));
        let singles: Vec<_> =
            others.into_iter().take(if is_sku_set { 1 } else { usize::MAX }).map(|it| key(&[it], None)).collect();
        let spares = || {
            gtin.into_iter()
                .chain(name)
                .filter(|it| Some(*it) != number)
                .filter_map(|it| Some(key(&[number?], Some(it))))
        };
        let by_variant = number.into_iter().chain(headings.group).map(with_variants);

        let by_name = name.into_iter().flat_map(|name| [key(&[name], None), with_variants(name)]);
        let by_name: Vec<_> =
            by_name.chain(number.zip(name).map(|(number, name)| key(&[number, name], None))).collect();
        let by_number: Vec<_> = singles.iter().cloned().chain(by_variant).chain(spares()).collect();

        let best = Self::best(&by_number, sample)
            .or_else(|| Self::best(&by_name, sample))
            .or_else(|| by_number.into_iter().chain(by_name).next())
            .unwrap_or_default();
        best.with_attributes(headings, sample).unwrap_or(best)
    }

    /// If many rows share this key, returns one with further columns of text that tells all rows apart.
    fn with_attributes(&self, headings: &Headings, sample: &Sample) -> Option<Self> {
        let Faults { repeated, .. } = self.faults(sample);
        // One repetition under a known heading is a mistake in the list.
        let is_mistake = repeated < 2 && !headings.is_inferred(self.first());
        if is_mistake || 10 * repeated <= sample.rows {
            return None;
        }

        // Numbers and dates may change with the next list.
        let is_text = |column: &usize| {
            let counts = sample.counts(*column);
            2 * (counts.amounts + counts.dates) < counts.filled && !self.columns().any(|own| own == *column)
        };
        let all: Vec<_> = headings.attributes().filter(is_text).map(|column| KeyPart { column, role: None }).collect();
        let extended = |more: &[KeyPart]| Self { parts: [&self.parts, more].concat(), ..self.clone() };
        all.chunks(1).chain([all.as_slice()]).map(extended).find(|key| key.faults(sample).repeated == 0)
    }

    /// Returns the first key without faults in the sample, or else the usable key with the fewest repetitions.
    fn best(keys: &[Self], sample: &Sample) -> Option<Self> {
        // A few faults are mistakes in the list, and no reason to identify its items by their names.
        let is_usable = |Faults { empty, repeated }: Faults| {
            (empty < 2 || 10 * empty <= sample.rows)
                && empty < sample.rows
                && (sample.rows < 4 || 2 * repeated < sample.rows)
        };

        let mut usable = Vec::new();
        for key in keys {
            match key.faults(sample) {
                Faults { empty: 0, repeated: 0 } => return Some(key.clone()),
                faults => usable.extend(is_usable(faults).then_some((key, faults.repeated))),
            }
        }
        // Repetitions are compared in steps of about 2 % of the rows. Within one step, the earlier key wins.
        usable.into_iter().min_by_key(|(_, repeated)| repeated / (1 + sample.rows / 50)).map(|(key, _)| key.clone())
    }

    fn faults(&self, sample: &Sample) -> Faults {
        let mut seen = HashSet::new();
        let mut faults = Faults { empty: 0, repeated: 0 };
        for row in 0..sample.rows {
            let own =
                sample.hash(row, self.first()).map(|_| hash(self.columns().map(|column| sample.hash(row, column))));
            match own.or_else(|| sample.hash(row, self.spare?.column)) {
                Some(hash) => faults.repeated += usize::from(!seen.insert(hash)),
                None => faults.empty += 1,
            }
        }
        faults
    }
}

/// Returns what an empty cell in the columns of the setting `key` means. A feed keeps that, and so its ids.
pub(crate) fn empty_cells(headings: &Headings, memory: &FeedMemory) -> EmptyKeyCells {
    let [first, _, ..] = headings.key.as_slice() else { return EmptyKeyCells::Inherited };
    let is_same = |last: &ListKey| {
        last.columns.iter().map(|it| headings.column(&it.heading)).eq(headings.key.iter().copied().map(Some))
    };
    // If the key starts with an article, an empty cell means "as above", because the rows of variants leave the article
    // out. If it starts with something else, such as a brand, an empty cell means that the row has none.
    let is_article = headings.candidates.labels().any(|it| it == *first) || headings.variants.contains(first);
    match memory {
        FeedMemory::Items => EmptyKeyCells::Empty,
        FeedMemory::Reading(last) if is_same(&last.key) => last.key.empty_cells,
        _ if is_article => EmptyKeyCells::Inherited,
        _ => EmptyKeyCells::Merged,
    }
}

/// Gives the roles of the labels to columns that are filled. Returns the columns with article numbers, the best first.
fn assign_labels(headings: &Headings, sample: &Sample, settings: &FeedSettings, roles: &mut Roles) -> Vec<usize> {
    let candidates = &headings.candidates;
    let mut numbers = candidates.for_role(ColumnRole::Sku).to_vec();
    let mut names = candidates.for_role(ColumnRole::Name).to_vec();
    let holds_numbers = |column: &usize| {
        let counts = sample.counts(*column);
        names.contains(column)
            && counts.filled > 0
            && counts.with_digit == counts.filled
            && 2 * counts.with_space < counts.filled
    };
    let is_open = ![ColumnRole::Sku, ColumnRole::Name].iter().any(|role| settings.columns.contains_key(role));
    if let Some(column) =
        roles::find_all(&headings.row, ARTICLE).find(holds_numbers).filter(|_| is_open && names.len() > 1)
    {
        numbers.push(column);
        names.retain(|name| *name != column);
    }

    for (role, columns) in KEYS.into_iter().zip([numbers.as_slice(), candidates.for_role(ColumnRole::Gtin), &names]) {
        let best = columns.iter().find(|column| sample.counts(**column).filled > 0).or(columns.first());
        roles.extend(best.map(|column| (role, *column)));
    }
    numbers.sort_by_key(|column| sample.counts(*column).filled == 0);
    numbers
}

/// Returns whether a heading is not that of a manufacturer's number.
pub(crate) fn is_article_number(headings: &Headings, column: usize) -> bool {
    !roles::find_all(&headings.row, "mpn herstellernummer").any(|it| it == column)
}

/// Returns the column with a role in the key of a feed that remembers none.
fn first_column(headings: &Headings, settings: &FeedSettings, role: ColumnRole) -> Option<usize> {
    let is_free = |column| !settings.columns.values().any(|heading| headings.column(heading) == Some(column));
    match settings.columns.get(&role) {
        Some(heading) => headings.column(heading),
        None => headings.parts.iter().find_map(|row| first_choice(row, role, is_free)),
    }
}

fn role_in(roles: &Roles, column: usize) -> Option<ColumnRole> {
    KEYS.into_iter().find(|role| roles.get(role) == Some(&column))
}

/// Returns whether a text only fills a cell, like `-`, `n/a` or a ditto mark.
fn is_filler(text: &str) -> bool {
    text.chars().all(|char| "-–—?.\"”„〃".contains(char)) || text.eq_ignore_ascii_case("n/a")
}
