//! Finds prices that are for another number of pieces than in the last list.
//!
//! A list is held if it has another divisor and most prices differ, or if a column such as "per 100" appears or vanishes
//! and a price jumps.

use symphony_model::{
    feed::ColumnRole,
    lists::{Findings, SheetPair},
};

pub(super) fn compare(SheetPair { before, now, moves, .. }: &SheetPair<'_>, findings: &mut Findings) {
    let former = before.divisor.unwrap_or(1);
    let divisor = now.divisor.unwrap_or(1);
    if former != divisor && !moves.are_mostly_same() {
        findings.hold(format!("the prices are divided by {divisor}, and no longer by {former}"), &moves.changes);
    }

    let reason = match (before.heading(ColumnRole::PriceUnit), now.heading(ColumnRole::PriceUnit)) {
        (Some(former), None) => format!("the prices are no longer divided by the column {former:?}"),
        (None, Some(unit)) => format!("the prices are now divided by the column {unit:?}"),
        (Some(_), Some(_)) | (None, None) => return,
    };
    // Often only some prices are for 100 pieces, so most would stay.
    if !moves.jumps.is_empty() {
        findings.hold(reason, &moves.jumps);
    }
}
