//! Finds the currency that XML or JSON states outside its rows. The statement nearest to the rows counts.

use std::cmp::Reverse;

use symphony_model::feed::{ColumnRole, FeedSettings};

use super::names::{self, is_currency};
use crate::{
    cell::Cell,
    refusal::{Refusal, quoted},
};

/// The heading of the column for such a currency.
pub(super) const HEADING: &str = "currency";

/// A currency outside the rows.
#[derive(Clone)]
pub(super) struct StatedCurrency {
    /// The names of the objects or elements that lead to it, such as `shop/currency`.
    path: String,
    cell: Cell,
}

/// The different currencies that are nearest to some rows.
pub(super) struct OuterCurrency {
    nearest: Vec<StatedCurrency>,
}

impl StatedCurrency {
    /// Returns none for the currency of another price, such as that of shipping.
    pub(super) fn new(path: &str, cell: Cell) -> Option<Self> {
        (!names::has_other_price_in(path)).then(|| Self { path: path.to_owned(), cell })
    }

    /// Returns the number of the objects that are around both this currency and the rows at a path.
    fn shared_depth(&self, rows: &str) -> usize {
        self.path.split('/').zip(rows.split('/')).take_while(|(own, other)| own == other).count()
    }

    /// Returns a key by which the currency that is nearest to the rows sorts first.
    ///
    /// The currency that shares the most enclosing objects with the rows wins, then the one that is nested least, and
    /// then a code such as `SEK`.
    fn distance(&self, rows: &str) -> impl Ord + use<> {
        let depth = self.path.split('/').position(is_currency);
        // A symbol such as "kr", or a number, may stand beside the code.
        let is_code = self.cell.text.len() == 3 && self.cell.text.bytes().all(|byte| byte.is_ascii_alphabetic());
        (Reverse(self.shared_depth(rows)), depth, !is_code)
    }
}

impl OuterCurrency {
    /// Returns none if no currency applies to the rows at a path. One that is nearer to other `priced` rows does not.
    pub(super) fn find(
        stated: &[StatedCurrency],
        rows: &str,
        priced: &[&str],
        settings: &FeedSettings,
    ) -> Option<Self> {
        let applies = |it: &&StatedCurrency| priced.iter().all(|other| it.shared_depth(other) <= it.shared_depth(rows));
        let mut nearest: Vec<_> = stated.iter().filter(applies).cloned().collect();
        let least = nearest.iter().map(|it| it.distance(rows)).min()?;
        nearest.retain(|it| it.distance(rows) == least);
        nearest.dedup_by_key(|it| it.cell.text.to_uppercase());

        let is_plain = settings.columns.get(&ColumnRole::Price).is_some_and(String::is_empty);
        let is_settled = settings.currency.is_some() || is_plain;
        (nearest.len() == 1 || !is_settled).then_some(Self { nearest })
    }

    /// Returns the cell in the column of currencies. Refuses an ambiguous currency.
    pub(super) fn cell(&self) -> Result<Cell, Refusal> {
        if let [only] = self.nearest.as_slice() {
            return Ok(only.cell.clone());
        }
        let paths = quoted(self.nearest.iter().map(|it| it.path.as_str()));
        Err(Refusal(format!("the list states different currencies in {paths}: set `currency`")))
    }
}
