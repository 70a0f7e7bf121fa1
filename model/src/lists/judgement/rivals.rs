//! Finds columns and sheets with prices that have appeared beside those that are read.
//!
//! A new column such as "Price 2027", or a new sheet with the same goods, holds the list if most of the read prices
//! have stayed. It causes only a notice if the read prices have changed too, or if its meaning is unknown. So does a
//! column that was empty or a copy, and now has prices of its own.
//!
//! A list is also held if a sheet is still there but no longer read, or if columns without headings change their number
//! or order while most prices differ.

use crate::feed::FeedSettings;

use super::Findings;
use crate::lists::{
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

    report_new_prices("column", &before.columns, &now.columns, moves, findings);
}

pub(super) fn compare_sheets(
    settings: &FeedSettings,
    before: &[PriceSource],
    now: &[PriceSource],
    moves: &PriceMoves,
    findings: &mut Findings,
) {
    // One of the lists is no workbook.
    if before.is_empty() || now.is_empty() {
        return;
    }

    report_new_prices("sheet", before, now, moves, findings);
    // The user may have turned to the new sheet.
    if settings.named_sheet().is_some() {
        return;
    }

    for sheet in read(before).filter_map(|sheet| find(now, sheet)).filter(|sheet| sheet.standing != Standing::Read) {
        findings.hold(format!("the sheet {:?} is still there, but no longer read", sheet.name), &sheet.examples);
    }
    if read(now).count() < read(before).count() {
        for sheet in read(before).filter(|sheet| find(now, sheet).is_none()) {
            findings.tell(format!("it has no goods on a sheet {:?} any more", sheet.name), &[]);
        }
    }
}

/// Reports the columns or sheets that are not read, may have the buyer's prices, and had none in the last list.
fn report_new_prices(
    noun: &str,
    before: &[PriceSource],
    now: &[PriceSource],
    moves: &PriceMoves,
    findings: &mut Findings,
) {
    let own = read(now).next().map_or("", |own| &own.name);
    // Whether the column or sheet that is read has kept its name. If "Price May" is still read while a rival has gone
    // from "June" to "July", the rival's new name is worth a notice.
    let is_own_name_old = read(now).any(|own| find(before, own).is_some());
    for source in now.iter().filter(|it| matches!(it.standing, Standing::Rival | Standing::Unclear | Standing::Copy)) {
        let reason = format!("the {noun} {:?} may have newer prices than {own:?}, which the feed reads", source.name);
        let is_rival = source.standing == Standing::Rival;
        let is_renamed = before.iter().any(|former| former.stem == source.stem && find(now, former).is_none());
        match find(before, source) {
            Some(former) if has_gained_prices(former, source) => findings.tell(reason, &source.examples),
            Some(_) => {}
            None if is_renamed && !(is_rival && is_own_name_old) => {}
            // Prices that the supplier keeps up to date are hardly replaced.
            None if is_rival && !is_renamed && moves.are_mostly_same() => findings.hold(reason, &source.examples),
            None => findings.tell(reason, &source.examples),
        }
    }
}

/// Returns whether a column or sheet that was empty or a copy has got prices of its own.
fn has_gained_prices(before: &PriceSource, now: &PriceSource) -> bool {
    let begins_to_differ = now.differs_further_down && !before.differs_further_down;
    matches!(before.standing, Standing::Empty | Standing::Copy) && (before.standing != now.standing || begins_to_differ)
}

/// Returns whether a column was above the price and is now below it, or the reverse. Last year's price may do that.
fn has_changed_sides(column: &PriceSource, before: &ListOutline) -> bool {
    let has_fixed_side = column.standing == Standing::Minor || before.unnamed_columns.is_some();
    let was_higher = find(&before.columns, column).and_then(|former| former.is_higher);
    has_fixed_side && was_higher.zip(column.is_higher).is_some_and(|(was, is)| was != is)
}

fn read(sources: &[PriceSource]) -> impl Iterator<Item = &PriceSource> {
    sources.iter().filter(|source| source.standing == Standing::Read)
}

fn find<'s>(sources: &'s [PriceSource], wanted: &PriceSource) -> Option<&'s PriceSource> {
    sources.iter().find(|source| is_same_name(&source.name, &wanted.name))
}
