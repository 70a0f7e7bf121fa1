//! Judges a price list against the last one of its feed.
//!
//! A list is held if storing it would likely put a wrong price on an item, or part items from their histories. It is stored
//! with a notice if that is only possible. New prices, goods that come and go, and a new date in a title are neither.

mod columns;
mod end;
mod keys;
mod rivals;
#[cfg(test)]
mod tests;
mod titles;

use serde::{Deserialize, Serialize};

use super::{ColumnRole, ItemComparison, LastList, ListReading, ListState, PriceList, price_moves::PriceMoves};

/// Most rows that are shown for one difference.
pub(super) const EVIDENCE_MAX: usize = 3;

/// Most grave differences that a verdict names, and most slight ones. Each of 100 sheets may have the same.
const DIFFERENCES_MAX: usize = 8;

/// What becomes of a list.
#[derive(Debug, PartialEq, Eq)]
pub enum ListVerdict {
    /// It is stored.
    Store,
    /// It is stored, and the user gets a notice.
    Tell(Vec<ListDifference>),
    /// It waits for the user.
    Hold {
        /// The differences that hold it. Without any, it [lacks most items](PriceList::lacks_most_items).
        grave: Vec<ListDifference>,
        /// Its other differences. An accepted list is not compared again, so the user must see them now.
        slight: Vec<ListDifference>,
        /// A few of the items that it lacks, if it lacks most.
        missing: Vec<String>,
    },
}

impl ListVerdict {
    /// Writes the reasons and their evidence into a list, for its page and its mail.
    pub fn record(self, list: &mut PriceList) {
        let (grave, slight, missing) = match self {
            Self::Store => (Vec::new(), Vec::new(), Vec::new()),
            Self::Tell(slight) => (Vec::new(), slight, Vec::new()),
            Self::Hold { grave, slight, missing } => (grave, slight, missing),
        };
        list.doubts = grave.iter().map(|difference| difference.reason.clone()).collect();
        list.report.differences = [grave, slight].concat();
        list.report.missing_examples = missing;
    }
}

/// A way in which a list differs from the last one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListDifference {
    /// The difference in a buyer's words.
    pub reason: String,
    /// A few rows that show it.
    pub evidence: Vec<String>,
}

/// Decides what becomes of a list that has its report and its effect. Without a `last` one, only missing items count.
pub fn judge(list: &PriceList, last: Option<&LastList>, items: &ItemComparison) -> ListVerdict {
    let mut findings = Findings::default();
    if let Some((last, now)) = last.zip(list.report.reading.as_ref()) {
        compare_sheets(list, &last.reading, now, items, &mut findings);
        keys::compare(list, &last.reading, now, items, &mut findings);
        if let Some((before, now)) = last.reading.outline.as_ref().zip(now.outline.as_ref()) {
            rivals::compare_sheets(&list.settings, &before.sheets, &now.sheets, &items.price_moves(0), &mut findings);
            end::compare(&list.settings, &before.end, &now.end, items, &mut findings);
        }
    }

    let grave = shortened(findings.grave);
    let mut slight = shortened(findings.slight);
    if list.state == ListState::Waiting && (list.lacks_most_items() || !grave.is_empty()) {
        let missing = if list.lacks_most_items() { items.missing.examples.clone() } else { Vec::new() };
        return ListVerdict::Hold { grave, slight, missing };
    }

    if items.leftovers > 0 {
        let reason =
            format!("items that earlier lists have dropped are now gone, without alerts ({})", items.leftovers);
        slight.push(ListDifference { reason, evidence: Vec::new() });
    }
    if slight.is_empty() { ListVerdict::Store } else { ListVerdict::Tell(slight) }
}

/// Replaces the middle of too many differences by their number. Those of columns come first, and must not crowd out the
/// few of the keys and of the end.
fn shortened(mut differences: Vec<ListDifference>) -> Vec<ListDifference> {
    if differences.len() > DIFFERENCES_MAX {
        let unnamed = differences.len() + 1 - DIFFERENCES_MAX;
        let first = DIFFERENCES_MAX / 2;
        differences.drain(first..first + unnamed);
        differences
            .push(ListDifference { reason: format!("there are {unnamed} more differences"), evidence: Vec::new() });
    }
    differences
}

/// One sheet of a list beside the same sheet of the last list.
struct SheetPair<'a> {
    list: &'a PriceList,
    before: &'a ListReading,
    now: &'a ListReading,
    moves: PriceMoves,
}

/// The differences so far.
#[derive(Default)]
struct Findings {
    grave: Vec<ListDifference>,
    slight: Vec<ListDifference>,
    /// The sheet that is being compared, if the list has several.
    sheet: Option<String>,
}

impl Findings {
    fn hold(&mut self, reason: impl Into<String>, evidence: &[String]) {
        self.grave.push(self.difference(reason.into(), evidence));
    }

    fn tell(&mut self, reason: impl Into<String>, evidence: &[String]) {
        self.slight.push(self.difference(reason.into(), evidence));
    }

    fn difference(&self, reason: String, evidence: &[String]) -> ListDifference {
        let place = self.sheet.as_ref().map(|name| format!("on the sheet {name:?}, ")).unwrap_or_default();
        ListDifference { reason: place + &reason, evidence: evidence.to_vec() }
    }
}

/// Compares the titles, columns and prices of each sheet that is read.
fn compare_sheets(
    list: &PriceList,
    last: &ListReading,
    next: &ListReading,
    items: &ItemComparison,
    findings: &mut Findings,
) {
    let mut vanished = last.sheets().filter(|before| next.sheets().all(|now| now.sheet != before.sheet));
    for (place, now) in next.sheets().enumerate() {
        findings.sheet = now.sheet.clone().filter(|_| !next.further_sheets.is_empty());
        let same = last.sheets().find(|before| before.sheet == now.sheet);
        // A sheet with a new name follows one that has vanished, unless all of its goods are new.
        let has_known_goods = items.sample.unchanged_prices.get(place).is_some_and(|count| *count > 0)
            || items.pairs().any(|(row, _)| row.sheet == place);
        let may_be_renamed = has_known_goods || next.further_sheets.is_empty();
        let before = same.or_else(|| may_be_renamed.then(|| vanished.next()).flatten());
        // Goods that move to a further sheet have had the terms of the others.
        let former_terms = before.or(has_known_goods.then_some(last)).and_then(|it| it.outline.as_ref());
        let before = before.unwrap_or(now);

        let pair = SheetPair { list, before, now, moves: items.price_moves(place) };
        let known = findings.grave.len();
        columns::compare(&pair, findings);
        if now.heading(ColumnRole::Price).is_none() {
            continue;
        }
        if let Some((before, now)) = before.outline.as_ref().zip(now.outline.as_ref()) {
            titles::compare(&pair, &former_terms.unwrap_or(now).terms, &now.terms, findings);
            rivals::compare_columns(before, now, &pair.moves, findings);
        }
        // Another column or title explains a jump better.
        if pair.moves.do_most_jump() && findings.grave.len() == known {
            findings.hold("most prices jump, vanish or change their currency", &pair.moves.jumps);
        }
    }
    findings.sheet = None;
}
