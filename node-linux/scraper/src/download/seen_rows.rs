//! Recognises the rows that an earlier page of the list had.
//!
//! An API that sorts by a value which many rows share may send a row on two pages, and another row on none. Equal rows on
//! one page are no sign of that: the list itself has them twice, and its total counts both.

use std::{
    collections::HashSet,
    hash::{BuildHasher as _, RandomState},
};

/// Most rows that are remembered. Their set takes 18 MiB. The largest list has so many only with rows below 40 bytes.
const ROWS_MAX: usize = 1_800_000;

/// The hashes of the rows of a list.
#[derive(Default)]
pub(super) struct SeenRows {
    hasher: RandomState,
    earlier_pages: HashSet<u64>,
    this_page: Vec<u64>,
}

impl SeenRows {
    /// Makes the rows so far those of earlier pages.
    pub(super) fn begin_page(&mut self) {
        self.earlier_pages.extend(std::mem::take(&mut self.this_page));
    }

    /// Notes a row of this page, and returns whether an earlier page had it, byte for byte. `name` is that of its array
    /// or element.
    pub(super) fn note(&mut self, name: &str, row: &[u8]) -> bool {
        let hash = self.hasher.hash_one((name, row));
        let is_repeated = self.earlier_pages.contains(&hash);
        if !is_repeated && self.earlier_pages.len() + self.this_page.len() < ROWS_MAX {
            self.this_page.push(hash);
        }
        is_repeated
    }
}
