//! Finds sheets that have appeared beside those that are read, or are no longer read.
//!
//! A new sheet with the same items holds the list if most of the read amounts have stayed. It causes only a notice if
//! those have changed too, or if its meaning is unknown. A sheet that is still there but no longer read holds the list.
//!
//! An application can judge its own columns by the same rules, with [`Findings::report_alternatives`].

use crate::feed::FeedSettings;

use super::Findings;
use crate::lists::{
    amount_moves::AmountMoves,
    outline::{AmountSource, Standing},
};

pub(super) fn compare_sheets(
    settings: &FeedSettings,
    before: &[AmountSource],
    now: &[AmountSource],
    moves: &AmountMoves,
    findings: &mut Findings,
) {
    // One of the lists is no workbook.
    if before.is_empty() || now.is_empty() {
        return;
    }

    findings.report_alternatives("sheet", before, now, moves);
    // The user may have turned to the new sheet.
    if settings.named_sheet().is_some() {
        return;
    }

    for sheet in read(before).filter_map(|sheet| sheet.find_in(now)).filter(|sheet| sheet.standing != Standing::Read) {
        findings.hold(format!("the sheet {:?} is still there, but no longer read", sheet.name), &sheet.examples);
    }
    if read(now).count() < read(before).count() {
        for sheet in read(before).filter(|sheet| sheet.find_in(now).is_none()) {
            findings.tell(format!("it has no goods on a sheet {:?} any more", sheet.name), &[]);
        }
    }
}

impl Findings {
    /// Reports the columns or sheets that are not read, may have the buyer's prices, and had none in the last list.
    /// `noun` says which of the two they are.
    pub fn report_alternatives(
        &mut self,
        noun: &str,
        before: &[AmountSource],
        now: &[AmountSource],
        moves: &AmountMoves,
    ) {
        let own = read(now).next().map_or("", |own| &own.name);
        // Whether the column or sheet that is read has kept its name. If "Price May" is still read while an alternative has gone
        // from "June" to "July", its new name is worth a notice.
        let is_own_name_old = read(now).any(|own| own.find_in(before).is_some());
        for source in
            now.iter().filter(|it| matches!(it.standing, Standing::Alternative | Standing::Unclear | Standing::Copy))
        {
            let reason =
                format!("the {noun} {:?} may have newer prices than {own:?}, which the feed reads", source.name);
            let is_alternative = source.standing == Standing::Alternative;
            let is_renamed = before.iter().any(|former| former.stem == source.stem && former.find_in(now).is_none());
            match source.find_in(before) {
                Some(former) if has_gained_prices(former, source) => self.tell(reason, &source.examples),
                Some(_) => {}
                None if is_renamed && !(is_alternative && is_own_name_old) => {}
                // Prices that the supplier keeps up to date are hardly replaced.
                None if is_alternative && !is_renamed && moves.are_mostly_same() => self.hold(reason, &source.examples),
                None => self.tell(reason, &source.examples),
            }
        }
    }
}

/// Returns whether a column or sheet that was empty or a copy has got prices of its own.
fn has_gained_prices(before: &AmountSource, now: &AmountSource) -> bool {
    let begins_to_differ = now.differs_further_down && !before.differs_further_down;
    matches!(before.standing, Standing::Empty | Standing::Copy) && (before.standing != now.standing || begins_to_differ)
}

fn read(sources: &[AmountSource]) -> impl Iterator<Item = &AmountSource> {
    sources.iter().filter(|source| source.standing == Standing::Read)
}
