//! Counts how the amounts of money in a list, its prices, compare with the stored ones.
//!
//! A price *jumps* if it is multiplied or divided by at least 4, vanishes, or changes its currency. €40 → €10 jumps,
//! and €40 → €11 does not. *Most* prices jump if more than half of the compared ones do, and at least two: 6 of 10 are
//! enough, but neither 5 of 10 nor 1 of 1.

use crate::item::Money;

use super::{SampledRow, judgement::EVIDENCE_ROWS_MAX};

/// A price that is multiplied or divided by this much has jumped. A clearance sale stays below it.
const JUMP_FACTOR: i64 = 4;

/// Fewest prices that can speak for a list. A single one that jumps is a real change, and no fault of a column.
const PRICES_MIN: u64 = 2;

/// How the prices of a sheet compare with those of its stored items.
#[derive(Debug, Default)]
pub struct AmountMoves {
    compared: u64,
    same: u64,
    jumped: u64,
    /// The first prices that differ, in words.
    pub changes: Vec<String>,
    /// The first prices that jump, in words.
    pub jumps: Vec<String>,
}

impl AmountMoves {
    /// Begins with a number of prices that are known to be the same.
    pub(super) fn new(same: u64) -> Self {
        Self { compared: same, same, ..Self::default() }
    }

    /// Counts a row whose item has a stored price.
    pub(super) fn add(&mut self, row: &SampledRow, stored: &Money) {
        let listed = row.item.price.as_ref();
        self.compared += 1;
        if listed.is_some_and(|listed| listed.is_same(stored)) {
            self.same += 1;
            return;
        }

        let describe = || format!("{row}, was {stored}");
        self.changes.extend((self.changes.len() < EVIDENCE_ROWS_MAX).then(describe));
        if is_jump(stored, listed) {
            self.jumped += 1;
            self.jumps.extend((self.jumps.len() < EVIDENCE_ROWS_MAX).then(describe));
        }
    }

    /// Returns whether most prices jump.
    pub fn do_most_jump(&self) -> bool {
        self.jumped >= PRICES_MIN && self.jumped > self.compared / 2
    }

    /// Returns whether more than half of the prices have stayed.
    pub fn are_mostly_same(&self) -> bool {
        self.same > self.compared / 2
    }
}

/// Returns whether a price moves by [`JUMP_FACTOR`], vanishes, or changes its currency.
pub(super) fn is_jump(stored: &Money, listed: Option<&Money>) -> bool {
    let Some(listed) = listed else { return true };
    let old = stored.micros().unwrap_or_default();
    let new = listed.micros().unwrap_or_default();
    let has_other_currency = listed.currency != stored.currency && stored.currency != "XXX";
    has_other_currency || old.min(new).saturating_mul(JUMP_FACTOR) <= old.max(new)
}
