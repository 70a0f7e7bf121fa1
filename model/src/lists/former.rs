//! Decides which rows of a price list are corrections, when another version of Symphony has stored the feed's last
//! list.
//!
//! After an upgrade, a row may differ from its item only because this version reads it differently. So this version
//! reads the last list, the *former* one, again. If a row is the same in both lists, the supplier has not changed it,
//! and its difference from the item is a correction (`Cause::Reader`). If the former list cannot tell, the cause is
//! `Cause::Unknown`.

use crate::{
    change::reading::Cause,
    item::{Fingerprint, Item},
    stock::Stock,
    text::fnv,
};

/// What is known of the list that another version has stored last.
#[derive(Debug)]
pub enum FormerList {
    /// It has the bytes of the present list.
    Same,
    /// This version has read it again.
    Read(FormerRows),
    /// Its file is deleted, or this version cannot read it.
    Unknown,
    /// Like `Unknown`, and the feed [may have leftovers](super::LastList::may_have_leftovers).
    UnknownWithLeftovers,
}

/// The rows of the former list, as this version reads them.
#[derive(Debug)]
pub struct FormerRows {
    /// Sorted by their ids.
    rows: Vec<FormerRow>,
    /// Whether an item that is not among the rows was not in the list.
    is_whole: bool,
}

/// Hashes of the id and of the content of a row.
#[derive(Debug, PartialEq, Eq)]
pub struct FormerRow {
    id: u64,
    fingerprint: i64,
    has_price: bool,
    has_stock: bool,
}

impl FormerRow {
    /// Returns the hashes of an item.
    pub fn new(item: &Item) -> Self {
        Self {
            id: fnv(item.id.as_bytes()),
            fingerprint: Fingerprint::of(item),
            has_price: item.price().is_some(),
            has_stock: Stock::from_item(item).is_some(),
        }
    }

    /// Returns whether the supplier has filled in a price or a stock. Such a value is not newly recognised.
    fn is_filled_in_by(&self, later: &Self) -> bool {
        (later.has_price && !self.has_price) || (later.has_stock && !self.has_stock)
    }
}

impl FormerList {
    /// Returns a list that was read again. It `is_whole` if no bad row is taken to hide an item.
    pub fn from_rows(mut rows: Vec<FormerRow>, is_whole: bool) -> Self {
        rows.sort_unstable_by_key(|row| row.id);
        Self::Read(FormerRows { rows, is_whole })
    }

    /// Returns why a row of the present list differs from its item; none if the supplier has added it, or has
    /// filled in its price or stock.
    pub fn cause_of_row(&self, row: &Item, is_stored: bool) -> Option<Cause> {
        match self {
            Self::Same => Some(Cause::Reader),
            Self::Unknown | Self::UnknownWithLeftovers => Some(Cause::Unknown),
            Self::Read(former) => match former.find(&row.id) {
                Some(before) if !is_stored || *before == FormerRow::new(row) => Some(Cause::Reader),
                Some(before) if before.is_filled_in_by(&FormerRow::new(row)) => None,
                _ => is_stored.then_some(Cause::Unknown),
            },
        }
    }

    /// Returns why the present list lacks an item; none if the supplier has removed it.
    pub fn cause_of_absence(&self, id: &str) -> Option<Cause> {
        match self {
            Self::Read(former) if former.find(id).is_some() => None,
            Self::Same | Self::UnknownWithLeftovers | Self::Read(FormerRows { is_whole: true, .. }) => {
                Some(Cause::Reader)
            }
            Self::Read(_) | Self::Unknown => Some(Cause::Unknown),
        }
    }
}

impl FormerRows {
    fn find(&self, id: &str) -> Option<&FormerRow> {
        self.rows.get(self.rows.binary_search_by_key(&fnv(id.as_bytes()), |row| row.id).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn row(id: &str, title: &str) -> Item {
        let item = json!({"id": id, "site": "s", "url": "", "title": title, "fields": {}, "scraped_at_ms": 1});
        serde_json::from_value(item).unwrap()
    }

    fn former(is_whole: bool) -> FormerList {
        FormerList::from_rows(["a", "b", "c"].map(|id| FormerRow::new(&row(id, "Lamp"))).into(), is_whole)
    }

    #[test]
    fn a_row_that_both_lists_have_is_a_correction() {
        let cause = |id, title, is_stored| former(true).cause_of_row(&row(id, title), is_stored);
        assert_eq!([cause("a", "Lamp", true), cause("b", "Desk", false)], [Some(Cause::Reader); 2]);
        assert_eq!([cause("a", "Desk", true), cause("new", "Lamp", false)], [Some(Cause::Unknown), None]);
    }

    #[test]
    fn a_cell_that_the_supplier_has_filled_in_is_a_change() {
        for (name, value) in [("price", json!({"amount": "5", "currency": "EUR"})), ("stock", json!(0))] {
            let filled = Item { fields: [(name.to_owned(), value)].into(), ..row("a", "Lamp") };
            assert_eq!(former(true).cause_of_row(&filled, true), None, "{name}");
        }
    }

    #[test]
    fn an_item_that_neither_list_has_is_a_correction_unless_a_bad_row_may_hide_it() {
        assert_eq!(["a", "total"].map(|id| former(true).cause_of_absence(id)), [None, Some(Cause::Reader)]);
        assert_eq!(former(false).cause_of_absence("total"), Some(Cause::Unknown));
    }
}
