//! Finds columns with prices that have appeared beside the one that is read.
//!
//! A new column such as "Price 2027" holds the list if most of the read prices have stayed. It causes only a notice if the
//! read prices have changed too, or if its meaning is unknown. So does a column that was empty or a copy, and now has
//! prices of its own.
//!
//! A list is also held if columns without headings change their number or order while most prices differ.

use symphony_model::lists::{
    AmountMoves, Findings,
    outline::{AmountSource, ListOutline, Standing},
};

pub(super) fn compare(before: &ListOutline, now: &ListOutline, moves: &AmountMoves, findings: &mut Findings) {
    if !moves.are_mostly_same() {
        if let Some((former, width)) = before.unnamed_columns.zip(now.unnamed_columns)
            && former != width
        {
            let reason = format!("it has {width} columns without headings instead of {former}, and most prices differ");
            return findings.hold(reason, &moves.changes);
        }
        if let Some(column) = now.columns.iter().find(|column| has_changed_sides(column, before)) {
            let reason = format!("the price and the column {:?} seem to have changed places", column.name);
            return findings.hold(reason, &moves.changes);
        }
    }

    findings.report_alternatives("column", &before.columns, &now.columns, moves);
}

/// Returns whether a column was above the price and is now below it, or the reverse. Last year's price may do that.
fn has_changed_sides(column: &AmountSource, before: &ListOutline) -> bool {
    let has_fixed_side = column.standing == Standing::Minor || before.unnamed_columns.is_some();
    let was_higher = column.find_in(&before.columns).and_then(|former| former.is_higher);
    has_fixed_side && was_higher.zip(column.is_higher).is_some_and(|(was, is)| was != is)
}
