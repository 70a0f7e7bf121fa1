//! Compares the prices of a sheet with those of the last list: their `units`, the `titles` above them, and their `rivals`.
//!
//! [`symphony_model::lists::judge`] has compared the columns before, and compares keys, sheets and the end afterwards.

mod rivals;
mod titles;
mod units;

use symphony_model::{
    feed::ColumnRole,
    lists::{Findings, SheetPair},
};

pub(crate) fn compare(pair: &SheetPair<'_>, findings: &mut Findings) {
    if pair.now.heading(ColumnRole::Price).is_none() {
        return;
    }

    units::compare(pair, findings);
    if let Some((before, now)) = pair.before.outline.as_ref().zip(pair.now.outline.as_ref()) {
        // New goods have had no terms, and neither has a plain table, so nothing can differ.
        let origin = pair.origin.filter(|sheet| sheet.heading(ColumnRole::Price).is_some());
        let old_terms = &origin.and_then(|sheet| sheet.outline.as_ref()).unwrap_or(now).terms;
        titles::compare(pair, old_terms, &now.terms, findings);
        rivals::compare(before, now, &pair.moves, findings);
    }

    // A jump is named only if no other column or title explains it.
    if pair.moves.do_most_jump() && !findings.holds_sheet() {
        findings.hold("most prices jump, vanish or change their currency", &pair.moves.jumps);
    }
}
