//! Finds the rows of a list that differ from the stored items, so that an import writes only those.
//!
//! The rows are compared by their fingerprints, while the list is checked.

use std::collections::BTreeMap;

use symphony_model::lists::{ListSample, SampledRow};

use super::{article::Article, duplicates::Keys, sampler::Sampler};
use crate::{
    cell::{Cell, Row},
    columns::{key::ItemId, lines::Position},
};

/// Most stored items whose fingerprints are held. They take 16 MB. The rows of the others count as changed.
const STORED_MAX: usize = 1_000_000;

/// Most bytes of changed rows that are held. With more, the file is read once more.
const CHANGED_SIZE_MAX: usize = 8 << 20;

/// Bytes of a cell in memory, without its text.
const CELL_SIZE: usize = size_of::<Cell>();

/// The present items of a feed.
#[derive(Default)]
pub struct StoredItems {
    /// The [`short_id`] of each item, with the fingerprint.
    entries: Vec<(u64, i64)>,
    count: u64,
}

/// The difference between a list and the stored items.
#[derive(Default)]
pub(crate) struct Diff {
    /// Sorted by id.
    stored: StoredItems,
    /// The new and changed lines. None if they exceed [`CHANGED_SIZE_MAX`], or if nothing is compared.
    pub(crate) changed: Option<Vec<ChangedLine>>,
    /// The size of `changed`, in bytes.
    changed_size: usize,
    /// Some of the lines whose items are stored with other values.
    changed_sample: Sampler<SampledLine>,
    /// Some of the other lines that differ. They have their own sample, so that a few show among many changed prices.
    new_sample: Sampler<SampledLine>,
    /// See [`ListSample::detail_fields`].
    detail_fields: Vec<String>,
    /// For each sheet, the number of unchanged lines with a price.
    unchanged_prices: BTreeMap<usize, usize>,
    /// The names of the first [`STORED_MAX`] lines, changed or not. Empty if no item is stored.
    names: Vec<LineName>,
}

/// Where a line is in a list. The rows of a sheet are counted on from those of the sheets before it.
#[derive(Clone, Copy)]
pub(crate) struct Place {
    pub(crate) sheet: usize,
    pub(crate) position: Position,
    /// See [`crate::columns::lines::Line::complete_row`].
    pub(crate) complete_row: u32,
    /// Whether it is among the last lines of its sheet.
    pub(crate) is_near_end: bool,
}

/// A line whose item is new or has changed.
pub(crate) struct ChangedLine {
    pub(crate) id: ItemId,
    pub(crate) place: Place,
    pub(crate) row: Row,
}

/// The name of a line's item, in eight bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LineName {
    /// See [`Article::name_hash`].
    hash: u32,
    /// A part of the item's id. A line that is repeated shares its name with no other item.
    item: u32,
}

struct SampledLine {
    id: ItemId,
    name: LineName,
    position: Position,
    row: SampledRow,
}

impl StoredItems {
    /// Adds an item, with its fingerprint if that is known.
    pub fn add(&mut self, item_id: &str, fingerprint: Option<i64>) {
        self.count += 1;
        let mut id = ItemId::default();
        if self.entries.len() < STORED_MAX && hex::decode_to_slice(item_id, &mut id).is_ok() {
            self.entries.push((short_id(&id), fingerprint.unwrap_or_default()));
        }
    }
}

impl Diff {
    /// Returns an empty diff.
    pub(crate) fn new(mut stored: StoredItems, detail_fields: Vec<String>) -> Self {
        stored.entries.sort_unstable();
        Self { stored, detail_fields, changed: Some(Vec::new()), ..Self::default() }
    }

    /// Returns whether an item is stored as it is.
    pub(crate) fn is_stored(&self, id: &ItemId, fingerprint: i64) -> bool {
        self.stored.entries.binary_search(&(short_id(id), fingerprint)).is_ok()
    }

    /// Returns the number of the stored items, if all of them have a [`short_id`] that `is_mentioned`.
    pub(crate) fn count_if_all(&self, is_mentioned: impl Fn(u64) -> bool) -> Option<u64> {
        let StoredItems { entries, count } = &self.stored;
        Some(*count).filter(|count| entries.len() as u64 == *count && entries.iter().all(|(id, _)| is_mentioned(*id)))
    }

    /// Keeps and samples a line if its item has changed.
    pub(crate) fn add(&mut self, place: Place, row: &Row, article: &Article<'_>, fingerprint: i64) {
        let id = article.id;
        let name = LineName { hash: article.name_hash(&self.detail_fields), item: short_id(&id) as u32 };
        if self.stored.count > 0 && self.names.len() < STORED_MAX {
            self.names.push(name);
        }

        if self.is_stored(&id, fingerprint) {
            *self.unchanged_prices.entry(place.sheet).or_default() += usize::from(article.price().is_some());
            return;
        }

        let is_known = self.stored.entries.binary_search_by_key(&short_id(&id), |(id, _)| *id).is_ok();
        let sample = if is_known { &mut self.changed_sample } else { &mut self.new_sample };
        // A file that is cut off and a list whose articles are numbered anew both show in the last rows. So changed lines
        // near the end are always in the sample.
        sample.add(place.is_near_end, || {
            let item = article.summary(&self.detail_fields);
            let row = SampledRow { sheet: place.sheet, row: row.number, item, has_shared_name: false };
            SampledLine { id, name, position: place.position, row }
        });

        if let Some(changed) = &mut self.changed {
            self.changed_size += row.cells.iter().map(|cell| CELL_SIZE + cell.size()).sum::<usize>();
            changed.push(ChangedLine { id, place, row: row.clone() });
        }
        self.changed.take_if(|_| self.changed_size > CHANGED_SIZE_MAX);
    }

    /// Removes and returns the sample of a list with this many sheets, without the rows that repeat a key.
    pub(crate) fn take_sample(&mut self, sheets: usize, keys: &Keys) -> ListSample {
        let changed = std::mem::take(&mut self.changed_sample);
        let unchanged =
            |sheet| self.unchanged_prices.get(&sheet).map_or(0, |count| count.div_ceil(changed.interval) as u64);
        let unchanged_prices = (0..sheets).map(unchanged).collect();

        let lines = changed.into_values().chain(std::mem::take(&mut self.new_sample).into_values());
        let lines = lines.filter(|line| keys.duplicate(&line.id, line.position).is_none());

        let mut names = std::mem::take(&mut self.names);
        names.sort_unstable();
        let rows = lines.map(|line| SampledRow { has_shared_name: line.name.is_shared(&names), ..line.row }).collect();
        ListSample { rows, unchanged_prices, detail_fields: self.detail_fields.clone(), ..ListSample::default() }
    }
}

impl LineName {
    /// Returns whether another item among the `sorted` ones has this name.
    fn is_shared(self, sorted: &[Self]) -> bool {
        let first = sorted.partition_point(|other| other.hash < self.hash);
        let mut namesakes = sorted.iter().skip(first).take_while(|other| other.hash == self.hash);
        namesakes.any(|other| other.item != self.item)
    }
}

/// Returns the first eight bytes of an id, as a number with their order.
pub(crate) fn short_id(id: &[u8]) -> u64 {
    u64::from_be_bytes(id.first_chunk().copied().unwrap_or_default())
}
