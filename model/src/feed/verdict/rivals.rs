//! Finds columns and sheets with prices that have appeared beside those that are read.

use super::Findings;
use crate::feed::{
    outline::{ListOutline, PriceSource, Standing, is_same_name},
    price_moves::PriceMoves,
};

pub(super) fn compare_columns(before: &ListOutline, now: &ListOutline, moves: &PriceMoves, findings: &mut Findings) {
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

    for column in newcomers(&before.columns, &now.columns) {
        let reason = describe("column", column, &now.columns);
        // Prices that the supplier keeps up to date are not replaced. A column for sales is filled now and then.
        let is_new = find(&before.columns, column).is_none();
        if column.standing == Standing::Rival && is_new && moves.are_mostly_same() {
            findings.hold(reason, &column.examples);
        } else {
            findings.tell(reason, &column.examples);
        }
    }
}

pub(super) fn compare_sheets(before: &[PriceSource], now: &[PriceSource], findings: &mut Findings) {
    // The last list was no workbook.
    if before.is_empty() {
        return;
    }

    for sheet in newcomers(before, now) {
        let reason = describe("sheet", sheet, now);
        if sheet.standing == Standing::Rival {
            findings.hold(reason, &sheet.examples);
        } else {
            findings.tell(reason, &sheet.examples);
        }
    }
    for sheet in read(before).filter_map(|sheet| find(now, sheet)).filter(|sheet| sheet.standing != Standing::Read) {
        findings.hold(format!("the sheet {:?} is still there, but no longer read", sheet.name), &sheet.examples);
    }
    if read(now).count() < read(before).count() && !now.is_empty() {
        for sheet in read(before).filter(|sheet| find(now, sheet).is_none()) {
            findings.tell(format!("it has no goods on a sheet {:?} any more", sheet.name), &[]);
        }
    }
}

/// Returns the columns or sheets that are not read, may have the buyer's prices, and had none in the last list.
fn newcomers<'s>(before: &'s [PriceSource], now: &'s [PriceSource]) -> impl Iterator<Item = &'s PriceSource> {
    let is_renamed = move |source: &PriceSource| {
        let has_predecessor = before.iter().any(|former| former.stem == source.stem && find(now, former).is_none());
        // If "Price 2025" gives way to "Price 2027" while "Price 2026" is read, the read column falls behind.
        let overtakes = read(now).any(|own| own.stem == source.stem && find(before, own).is_some());
        has_predecessor && !overtakes
    };
    now.iter().filter(|source| matches!(source.standing, Standing::Rival | Standing::Unclear)).filter(move |source| {
        find(before, source).map_or_else(|| !is_renamed(source), |former| former.standing == Standing::Empty)
    })
}

/// Returns whether a column was above the price and is now below it, or the reverse. Last year's price may do that.
fn has_changed_sides(column: &PriceSource, before: &ListOutline) -> bool {
    let has_fixed_side = column.standing == Standing::Minor || before.unnamed_columns.is_some();
    let was_higher = find(&before.columns, column).and_then(|former| former.is_higher);
    has_fixed_side && was_higher.zip(column.is_higher).is_some_and(|(was, is)| was != is)
}

fn describe(noun: &str, source: &PriceSource, all: &[PriceSource]) -> String {
    let own = read(all).next().map_or("", |own| &own.name);
    format!("the {noun} {:?} seems to have new prices, but the feed reads {own:?}", source.name)
}

fn read(sources: &[PriceSource]) -> impl Iterator<Item = &PriceSource> {
    sources.iter().filter(|source| source.standing == Standing::Read)
}

fn find<'s>(sources: &'s [PriceSource], wanted: &PriceSource) -> Option<&'s PriceSource> {
    sources.iter().find(|source| is_same_name(&source.name, &wanted.name))
}
