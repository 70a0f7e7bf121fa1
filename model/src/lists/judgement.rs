//! Judges a list against the last one of its feed.
//!
//! | difference | storing the list | result |
//! |---|---|---|
//! | grave | would likely put a wrong price on an item, or separate items from their histories | the list is held |
//! | slight | might do so | the list is stored, with a notice |
//!
//! New prices, goods that come and go, and a new date in a title are no differences.
//!
//! Each submodule compares one aspect: the `columns`, the `keys` of the rows, the sheets that are not read (`alternatives`),
//! and the `end` of the file.

mod alternatives;
mod columns;
mod end;
mod keys;

use crate::feed::ListState;
use serde::{Deserialize, Serialize};

use super::{ItemComparison, LastList, ListReading, ReceivedList, amount_moves::AmountMoves};

/// Most rows that are shown for one difference.
pub(super) const EVIDENCE_ROWS_MAX: usize = 3;

/// Most grave differences that a judgement names, and most slight ones. Each of 100 sheets may have the same
/// difference.
const DIFFERENCES_MAX: usize = 8;

/// What becomes of a list.
#[derive(Debug, PartialEq, Eq)]
pub enum ListJudgement {
    /// The list is stored.
    Store,
    /// The list is stored, and the user gets a notice about these slight differences.
    Tell(Vec<ListDifference>),
    /// The list waits until the user accepts or dismisses it.
    Hold {
        /// The differences that hold the list. If there are none, it [lacks most items](ReceivedList::lacks_most_items).
        grave: Vec<ListDifference>,
        /// The other differences. An accepted list is not compared again, so the user must see them now.
        slight: Vec<ListDifference>,
        /// A few of the items that the list lacks, if it lacks most.
        missing: Vec<String>,
    },
}

impl ListJudgement {
    /// Writes the reasons and their evidence into a list, for its page and its mail.
    pub fn record(self, list: &mut ReceivedList) {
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
    /// A few rows that show the difference.
    pub evidence: Vec<String>,
}

/// Decides what becomes of a list that has been read, and compared with the stored `items`.
///
/// `last` is the list that the feed has stored before. Without it, the list is held only if it lacks most items.
/// `compare_more` adds what an application finds on each sheet, after the comparison of its columns.
pub fn judge(
    list: &ReceivedList,
    last: Option<&LastList>,
    items: &ItemComparison,
    compare_more: impl Fn(&SheetPair<'_>, &mut Findings),
) -> ListJudgement {
    let mut findings = Findings::default();
    if let Some((last, now)) = last.zip(list.report.reading.as_ref()) {
        compare_sheets(list, &last.reading, now, items, compare_more, &mut findings);
        keys::compare(list, &last.reading, now, items, &mut findings);
        if let Some((before, now)) = last.reading.outline.as_ref().zip(now.outline.as_ref()) {
            let moves_on_first_sheet = items.amount_moves(0);
            alternatives::compare_sheets(
                &list.settings,
                &before.sheets,
                &now.sheets,
                &moves_on_first_sheet,
                &mut findings,
            );
            end::compare(&list.settings, &before.end, &now.end, items, &mut findings);
        }
    }

    let grave = shortened(findings.grave);
    let mut slight = shortened(findings.slight);

    // A list that the user has accepted is not held again.
    let may_be_held = list.state == ListState::Waiting;
    if may_be_held && (list.lacks_most_items() || !grave.is_empty()) {
        let missing = if list.lacks_most_items() { items.missing.examples.clone() } else { Vec::new() };
        return ListJudgement::Hold { grave, slight, missing };
    }

    // Earlier releases marked no item as gone while a row lacked its key, so a feed may still have items that left its
    // lists long ago. These leftovers go with this list. They raise no alerts, so the notice tells of them.
    if items.leftovers > 0 {
        let reason =
            format!("items that earlier lists have dropped are now gone, without alerts ({})", items.leftovers);
        slight.push(ListDifference { reason, evidence: Vec::new() });
    }
    if slight.is_empty() { ListJudgement::Store } else { ListJudgement::Tell(slight) }
}

/// Cuts the differences to [`DIFFERENCES_MAX`], the last of which then counts those that are left out.
///
/// The middle is cut. The many differences of columns come first, and must not crowd out the few of the keys and of the end.
fn shortened(mut differences: Vec<ListDifference>) -> Vec<ListDifference> {
    if differences.len() <= DIFFERENCES_MAX {
        return differences;
    }

    let named = DIFFERENCES_MAX - 1;
    let unnamed = differences.len() - named;
    let cut_start = DIFFERENCES_MAX / 2;
    differences.drain(cut_start..cut_start + unnamed);

    let reason = format!("there are {unnamed} more differences");
    differences.push(ListDifference { reason, evidence: Vec::new() });
    differences
}

/// One sheet of a list beside the same sheet of the last list.
pub struct SheetPair<'a> {
    /// The whole list.
    pub list: &'a ReceivedList,
    /// The sheet in the last list. A new sheet is its own predecessor, so that its columns show no difference.
    pub before: &'a ListReading,
    /// The sheet in this list.
    pub now: &'a ListReading,
    /// The sheet of the last list that has had these items; none if all are new.
    pub origin: Option<&'a ListReading>,
    /// How the amounts on this sheet have moved.
    pub moves: AmountMoves,
}

/// The differences so far.
#[derive(Default)]
pub struct Findings {
    grave: Vec<ListDifference>,
    slight: Vec<ListDifference>,
    /// The sheet that is being compared, if the list has several.
    sheet: Option<String>,
    /// The number of the grave differences that were found before that sheet.
    earlier_grave_count: usize,
}

impl Findings {
    /// Adds a grave difference.
    pub fn hold(&mut self, reason: impl Into<String>, evidence: &[String]) {
        self.grave.push(self.difference(reason.into(), evidence));
    }

    /// Adds a slight difference.
    pub fn tell(&mut self, reason: impl Into<String>, evidence: &[String]) {
        self.slight.push(self.difference(reason.into(), evidence));
    }

    /// Returns whether the sheet that is being compared has a grave difference.
    pub fn holds_sheet(&self) -> bool {
        self.grave.len() > self.earlier_grave_count
    }

    fn difference(&self, reason: String, evidence: &[String]) -> ListDifference {
        let place = self.sheet.as_ref().map(|name| format!("on the sheet {name:?}, ")).unwrap_or_default();
        ListDifference { reason: place + &reason, evidence: evidence.to_vec() }
    }
}

/// Compares each sheet that is read with its predecessor.
fn compare_sheets(
    list: &ReceivedList,
    last: &ListReading,
    next: &ListReading,
    items: &ItemComparison,
    compare_more: impl Fn(&SheetPair<'_>, &mut Findings),
    findings: &mut Findings,
) {
    let has_one_sheet = next.further_sheets.is_empty();
    let mut vanished = last.sheets().filter(|before| next.sheets().all(|now| now.sheet != before.sheet));

    for (place, now) in next.sheets().enumerate() {
        findings.sheet = now.sheet.clone().filter(|_| !has_one_sheet);
        findings.earlier_grave_count = findings.grave.len();

        // Find this sheet in the last list. A sheet with a new name takes the place of one that has vanished, unless it is
        // one of several and all its goods are new.
        let has_known_goods = items.sample.unchanged_prices.get(place).is_some_and(|count| *count > 0)
            || items.pairs().any(|(row, _)| row.sheet == place);
        let mut predecessor = last.sheets().find(|before| before.sheet == now.sheet);
        if predecessor.is_none() && (has_known_goods || has_one_sheet) {
            predecessor = vanished.next();
        }

        // Known goods without a predecessor are taken to come from the last list's first sheet, which is `last` itself.
        let origin = predecessor.or(has_known_goods.then_some(last));
        let before = predecessor.unwrap_or(now);
        let pair = SheetPair { list, before, now, origin, moves: items.amount_moves(place) };
        columns::compare(&pair, findings);
        compare_more(&pair, findings);
    }
    findings.sheet = None;
}
