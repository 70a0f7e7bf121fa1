//! Recognises the rows that an earlier page of the list had.
//!
//! An API that sorts by a value which many rows share may send a row on two pages, and another row on none. Equal rows on
//! one page are no sign of that: the list itself has them twice, and its total counts both.

use std::{
    collections::HashSet,
    hash::{BuildHasher as _, RandomState},
};

/// Most rows and ids that are remembered. Their set takes 18 MiB. The largest list has so many only with rows below 80 bytes.
const ROWS_MAX: usize = 1_800_000;

/// The hashes of the rows of a list.
#[derive(Default)]
pub(super) struct SeenRows {
    hasher: RandomState,
    earlier_pages: HashSet<u64>,
    this_page: HashSet<u64>,
    /// The hashes of the arrays in which one page had an id twice. There, an id names no row: variants may share it.
    with_shared_ids: HashSet<u64>,
}

impl SeenRows {
    /// Makes the rows so far those of earlier pages.
    pub(super) fn begin_page(&mut self) {
        self.earlier_pages.extend(std::mem::take(&mut self.this_page));
    }

    /// Notes a row of this page, and returns whether an earlier page had it, byte for byte. `name` is that of its array
    /// or element.
    pub(super) fn note(&mut self, name: &str, row: &[u8]) -> bool {
        self.note_hash(self.hasher.hash_one((name, row)))
    }

    /// Notes the id of a row, and returns whether an earlier page had it. This finds a row that has changed on its way, as
    /// by its position or a signed URL.
    pub(super) fn note_id(&mut self, name: &str, id: &str) -> bool {
        let array = self.hasher.hash_one(name);
        let hash = self.hasher.hash_one((name, "id", id));
        if self.this_page.contains(&hash) {
            self.with_shared_ids.insert(array);
        }
        !self.with_shared_ids.contains(&array) && self.note_hash(hash)
    }

    fn note_hash(&mut self, hash: u64) -> bool {
        if self.earlier_pages.len() + self.this_page.len() < ROWS_MAX {
            self.this_page.insert(hash);
        }
        self.earlier_pages.contains(&hash)
    }
}
