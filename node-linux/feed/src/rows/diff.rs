//! Finds the rows of a list that differ from the stored items, so that an import writes only those.
//!
//! The rows are compared by their fingerprints, while the list is checked.

use symphony_model::item::Money;

use super::article::Article;
use crate::{
    cell::Row,
    columns::{
        key::ItemId,
        lines::{Line, Position},
    },
};

/// Most stored items whose fingerprints are held. They take 16 MB. The rows of the others count as changed.
const STORED_MAX: usize = 1_000_000;

/// Most bytes of changed rows that are held. With more, the file is read once more.
const CHANGED_SIZE_MAX: usize = 8 << 20;

/// Bytes of a cell in memory, without its text.
const CELL_SIZE: usize = 88;

/// Most prices of a list that are compared with the stored ones.
const PRICES_COMPARED_MAX: usize = 1000;

/// The present items of a feed.
#[derive(Default)]
pub struct StoredItems {
    /// The [`short_id`] of each item, with the fingerprint.
    entries: Vec<(u64, i64)>,
    count: u64,
}

/// The price in a row.
pub struct ListedPrice {
    /// Id of the item.
    pub item_id: String,
    /// The start of its title.
    pub title: String,
    /// None if the row has none.
    pub price: Option<Money>,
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
    /// With 50, every 50th item is sampled on average. Items are picked by id, so the order of the rows has no effect.
    sample_interval: u64,
    pub(crate) sample: Vec<SampledPrice>,
}

/// A line whose item is new or has changed.
pub(crate) struct ChangedLine {
    pub(crate) id: ItemId,
    pub(crate) position: Position,
    /// See [`Line::complete_row`].
    pub(crate) complete_row: u32,
    pub(crate) row: Row,
}

/// A price that will be compared with the stored price, to notice a list in which most prices jump.
pub(crate) struct SampledPrice {
    pub(crate) id: ItemId,
    pub(crate) position: Position,
    pub(crate) listed: ListedPrice,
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
    /// Returns an empty diff for a list with this many lines.
    pub(crate) fn new(mut stored: StoredItems, lines: usize) -> Self {
        stored.entries.sort_unstable();
        let sample_interval = lines.div_ceil(PRICES_COMPARED_MAX).max(1) as u64;
        Self { stored, changed: Some(Vec::new()), sample_interval, ..Self::default() }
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

    /// Keeps a line if its item has changed, and samples its price.
    pub(crate) fn add(&mut self, line: &Line<'_>, article: &Article<'_>, fingerprint: i64) {
        let Article { id, title, .. } = article;
        if short_id(id).checked_rem(self.sample_interval) == Some(0) && self.sample.len() < PRICES_COMPARED_MAX {
            let item_id = hex::encode(id);
            let title = format!("{title:.100}");
            let price = article.price().cloned();
            let listed = ListedPrice { item_id, title, price };
            self.sample.push(SampledPrice { id: *id, position: line.position(), listed });
        }

        if self.changed.is_some() && !self.is_stored(id, fingerprint) {
            self.changed_size += line.row.cells.iter().map(|cell| CELL_SIZE + cell.size()).sum::<usize>();
            self.changed.take_if(|_| self.changed_size > CHANGED_SIZE_MAX);
            if let Some(changed) = &mut self.changed {
                changed.push(ChangedLine {
                    id: *id,
                    position: line.position(),
                    complete_row: line.complete_row(),
                    row: line.row.clone(),
                });
            }
        }
    }
}

/// Returns the first eight bytes of an id, as a number with their order.
pub(crate) fn short_id(id: &[u8]) -> u64 {
    u64::from_be_bytes(id.first_chunk().copied().unwrap_or_default())
}
