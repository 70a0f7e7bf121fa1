//! Finds the rows of a list that have the same key.
//!
//! Of rows with equal values, the first is used. Rows with different values conflict, and none of them is used.

use super::diff;
use crate::columns::{key::ItemId, lines::Position};

/// The start of an id. Among 2,000,000 rows, two share it by chance in one of 10¹¹ lists.
type Prefix = [u8; 10];

/// The keys of a list.
pub(crate) struct Keys {
    /// Sorted once [`Self::compare`] has run.
    entries: Vec<Entry>,
    has_duplicates: bool,
}

/// What a line is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LineKind {
    /// An item with a price.
    Priced,
    /// An item without one.
    Unpriced,
    /// It is bad or skipped, but mentions an item.
    NoItem,
    /// It has the key of another row, and the same values or no price.
    Repetition,
    /// It has the key of another row, and other values.
    Conflict,
}

/// A line that is not used, because another row has its key.
pub(crate) struct Duplicate {
    /// A repetition or a conflict.
    pub(crate) kind: LineKind,
    pub(crate) other_row: u32,
}

/// A line with a key. The longest list has 40 MB of them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    id: Prefix,
    row: u32,
    /// See [`crate::columns::lines::Line::offset`].
    offset: u8,
    kind: LineKind,
    /// A hash of its values. In a conflict, the other row.
    value: u32,
}

impl Keys {
    pub(crate) fn with_capacity(lines: usize) -> Self {
        Self { entries: Vec::with_capacity(lines), has_duplicates: false }
    }

    /// Notes a line by its row and its offset, with a hash of its values.
    pub(crate) fn add(&mut self, id: &ItemId, Position { row, offset }: Position, kind: LineKind, hash: i64) {
        let value = u32::try_from(hash.cast_unsigned() >> 32).unwrap_or_default();
        self.entries.push(Entry { id: prefix(id), row, offset: narrow(offset), kind, value });
    }

    /// Finds the items that share a key. Shows each that is not used to `visit`, with its row and the other row.
    pub(crate) fn compare(&mut self, mut visit: impl FnMut(LineKind, u32, u32)) {
        self.entries.sort_unstable();
        for same in self.entries.chunk_by_mut(|one, other| one.id == other.id).filter(|same| same.len() > 1) {
            // A shop repeats an article without its price for each language or picture. `Priced` sorts before `Unpriced`,
            // so if any of these lines has a price, only such lines can conflict.
            let best = same.iter().map(|entry| entry.kind).min().filter(|kind| *kind != LineKind::NoItem);
            let mut rivals = same.iter().filter(|entry| Some(entry.kind) == best);
            let Some(first) = rivals.next().copied() else { continue };
            let second = rivals.find(|entry| entry.value != first.value).map(|entry| entry.row);
            for entry in same.iter_mut().filter(|entry| entry.kind != LineKind::NoItem) {
                (entry.kind, entry.value) = match second.filter(|_| entry.kind == first.kind) {
                    Some(second) => (LineKind::Conflict, if entry.value == first.value { second } else { first.row }),
                    None if *entry == first => continue,
                    None => (LineKind::Repetition, first.row),
                };
                self.has_duplicates = true;
                visit(entry.kind, entry.row, entry.value);
            }
        }
    }

    /// Returns whether a row has this id.
    pub(crate) fn contains(&self, id: &ItemId) -> bool {
        self.entries.binary_search_by_key(&prefix(id), |entry| entry.id).is_ok()
    }

    /// Returns whether a row has an id with this [`diff::short_id`].
    pub(crate) fn contains_short_id(&self, short_id: u64) -> bool {
        self.entries.binary_search_by_key(&short_id, |entry| diff::short_id(&entry.id)).is_ok()
    }

    /// Returns why the item of a line is not used, and the other row with its key.
    pub(crate) fn duplicate(&self, id: &ItemId, Position { row, offset }: Position) -> Option<Duplicate> {
        let entries = self.has_duplicates.then_some(&self.entries)?;
        let at = entries.binary_search_by_key(&(prefix(id), row, narrow(offset)), |it| (it.id, it.row, it.offset));
        entries
            .get(at.ok()?)
            .filter(|entry| entry.kind > LineKind::NoItem)
            .map(|entry| Duplicate { kind: entry.kind, other_row: entry.value })
    }
}

fn prefix(id: &ItemId) -> Prefix {
    id.first_chunk().copied().unwrap_or_default()
}

fn narrow(offset: usize) -> u8 {
    offset.try_into().unwrap_or(u8::MAX)
}
