//! Counts the rows of a list, to compare them with the total that it states.
//!
//! Only the reader of lists knows which records are products. They may be within categories, or in several arrays. So the
//! records of each name and of each depth are counted too. Rows and records that an earlier page had do not count.
//!
//! For example, a page states a total of 6, and has 2 categories with 3 `offers` each. Its outer array has only 2 rows.
//! But there are exactly 6 records with the name `offers`, so the total is reached.

use std::collections::HashMap;

use super::{paging::is_in, seen_rows::SeenRows};

/// Most kinds of records that are counted.
const KINDS_MAX: usize = 5000;

/// Names of records that are products wherever they are.
const PRODUCTS: &str = "product products article articles artikel";

/// Names of records that no total counts.
const DETAILS: &str = "image images picture pictures tag tags param attribute attributes option options link links";

/// The numbers of the records in some pages.
#[derive(Clone, Default)]
pub(super) struct RowCount {
    /// The lines, the elements of the largest array, or the largest repeated elements of XML.
    pub(super) outer: usize,
    /// The rows that `outer` leaves out, because an earlier page had them.
    pub(super) repeated: usize,
    by_kind: HashMap<RecordKind, usize>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum RecordKind {
    Named(String),
    AtDepth(usize),
}

impl RowCount {
    pub(super) fn new(outer: usize) -> Self {
        Self { outer, ..Self::default() }
    }

    /// Counts the rows of a page that has one on each line.
    pub(super) fn from_lines<'a>(lines: impl Iterator<Item = &'a [u8]>, seen: &mut SeenRows) -> Self {
        let mut rows = Self::default();
        for line in lines {
            if seen.note("", line.trim_ascii()) {
                rows.repeated += 1;
            } else {
                rows.outer += 1;
            }
        }
        rows
    }

    /// Returns whether the pages have no row, not even a repeated one.
    pub(super) fn is_empty(&self) -> bool {
        self.outer == 0 && self.repeated == 0
    }

    /// Counts elements of XML, or the objects in an array of JSON.
    pub(super) fn add_records(&mut self, name: &str, depth: Option<usize>, count: usize) {
        if !is_in(DETAILS, name) {
            self.add(RecordKind::Named(name.to_owned()), count);
            if let Some(depth) = depth {
                self.add(RecordKind::AtDepth(depth), count);
            }
        }
    }

    pub(super) fn add_page(&mut self, page: &Self) {
        self.outer += page.outer;
        self.repeated += page.repeated;
        for (kind, count) in &page.by_kind {
            self.add(kind.clone(), *count);
        }
    }

    /// Returns whether the rows are all that a total announces. Records of an unknown kind must match it exactly, because
    /// the variants on one page may outnumber the products on all.
    pub(super) fn reaches(&self, total: usize) -> bool {
        let is_product = |kind: &RecordKind| matches!(kind, RecordKind::Named(name) if is_product(name));
        self.outer >= total
            || self.by_kind.iter().any(|(kind, count)| *count == total || (*count > total && is_product(kind)))
    }

    fn add(&mut self, kind: RecordKind, count: usize) {
        if self.by_kind.len() < KINDS_MAX || self.by_kind.contains_key(&kind) {
            *self.by_kind.entry(kind).or_default() += count;
        }
    }
}

/// Returns whether records of this name are products wherever they are.
pub(super) fn is_product(name: &str) -> bool {
    is_in(PRODUCTS, name)
}
