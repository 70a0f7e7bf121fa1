//! Compares the rows of a list with the stored items, while the list is checked.

use symphony_model::item::Money;

use super::article::Article;
use crate::{
    cell::Row,
    columns::{key::Id, lines::Line},
};

/// Most stored items whose fingerprints are held. They take 16 MB. The rows of the others count as changed.
const STORED_MAX: usize = 1_000_000;

/// Most bytes of changed rows that are held. With more, the file is read once more.
const CHANGED_SIZE_MAX: usize = 8 << 20;

/// Bytes of a cell in memory, without its text.
const CELL_SIZE: usize = 80;

/// Most prices of a list that are compared with the stored ones.
const PRICES_COMPARED_MAX: usize = 1000;

/// The present items of a feed.
#[derive(Default)]
pub struct StoredItems {
    /// The start of each id, with the fingerprint.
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

/// The id in a line, with the line's row and offset.
pub(crate) type Origin = (Id, (u32, usize));

/// What a list says that is not stored.
#[derive(Default)]
pub(crate) struct News {
    /// Sorted.
    stored: StoredItems,
    /// The changed lines, each with the last row that is complete with it; none if they are not held.
    pub(crate) changed: Option<Vec<(Origin, u32, Row)>>,
    size: usize,
    /// One item in this many is in the sample. Its id decides, so no pattern of the rows does.
    distance: u64,
    pub(crate) sample: Vec<(Origin, ListedPrice)>,
}

impl StoredItems {
    /// Adds an item, with its fingerprint if that is known.
    pub fn add(&mut self, item_id: &str, fingerprint: Option<i64>) {
        self.count += 1;
        let mut id = Id::default();
        if self.entries.len() < STORED_MAX && hex::decode_to_slice(item_id, &mut id).is_ok() {
            self.entries.push((start(&id), fingerprint.unwrap_or_default()));
        }
    }
}

impl News {
    /// Begins for a list with this many lines.
    pub(crate) fn new(mut stored: StoredItems, lines: usize) -> Self {
        stored.entries.sort_unstable();
        let distance = lines.div_ceil(PRICES_COMPARED_MAX).max(1) as u64;
        Self { stored, changed: Some(Vec::new()), distance, ..Self::default() }
    }

    /// Returns whether an item is stored as it is.
    pub(crate) fn is_stored(&self, id: &Id, fingerprint: i64) -> bool {
        self.stored.entries.binary_search(&(start(id), fingerprint)).is_ok()
    }

    /// Returns the number of the stored items, if all of them have an id whose start `is_mentioned`.
    pub(crate) fn count_if_all(&self, is_mentioned: impl Fn(u64) -> bool) -> Option<u64> {
        let StoredItems { entries, count } = &self.stored;
        Some(*count).filter(|count| entries.len() as u64 == *count && entries.iter().all(|(id, _)| is_mentioned(*id)))
    }

    /// Notes the article of a line.
    pub(crate) fn add(&mut self, line: &Line<'_>, article: &Article<'_>, fingerprint: i64) {
        let Article { id, title, .. } = article;
        if start(id).checked_rem(self.distance) == Some(0) && self.sample.len() < PRICES_COMPARED_MAX {
            let item_id = hex::encode(id);
            let title = format!("{title:.100}");
            let price = article.price().cloned();
            self.sample.push(((*id, line.origin()), ListedPrice { item_id, title, price }));
        }
        if self.changed.is_some() && !self.is_stored(id, fingerprint) {
            self.size += line.row.cells.iter().map(|cell| CELL_SIZE + cell.text.len()).sum::<usize>();
            self.changed.take_if(|_| self.size > CHANGED_SIZE_MAX);
            if let Some(changed) = &mut self.changed {
                changed.push(((*id, line.origin()), line.complete_row(), line.row.clone()));
            }
        }
    }
}

/// Returns the first eight bytes of an id, as a number with their order.
pub(crate) fn start(id: &[u8]) -> u64 {
    u64::from_be_bytes(id.first_chunk().copied().unwrap_or_default())
}
