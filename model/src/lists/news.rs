//! Decides whether a list is worth a notice. A fault that each upload repeats has only one.

#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashMap};

use crate::{
    feed::{ListState, link::is_path_of_link},
    text::fnv,
};

use super::{LastList, ListReport, ReceivedList, RowProblem};

/// Why a list is worth a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListNews {
    /// It is held, because it differs from the last list.
    Differs,
    /// It is held, because it lacks most items.
    LacksMostItems,
    /// It cannot be read.
    Refused,
    /// It is older than the stored list.
    Outdated,
    /// It is stored, and has a bad row that the feed did not have.
    BadRows,
    /// It is stored, and has a slight difference from the last list, or a new doubt.
    NeedsLook,
}

/// The earlier lists of a feed, whose faults have had their notices.
#[derive(Clone, Copy, Debug, Default)]
pub struct EarlierLists<'a> {
    /// The last stored list.
    pub last: Option<&'a LastList>,
    /// The list before this one, whatever became of it. In a feed of changes, an earlier version of the same file comes first.
    pub preceding: Option<&'a ReceivedList>,
}

/// The bad rows of an earlier list.
struct KnownRows {
    count: u64,
    /// The [fingerprints](row_fingerprint) of the first of them.
    fingerprints: Vec<u32>,
}

impl EarlierLists<'_> {
    /// Returns what is new about a list that is stored or set aside.
    pub fn news(&self, list: &ReceivedList) -> Option<ListNews> {
        match list.state {
            ListState::Stored => self.news_of_stored(list),
            _ if self.preceding.is_some_and(|preceding| is_set_aside_alike(list, preceding)) => None,
            ListState::Held if list.doubts.is_empty() => Some(ListNews::LacksMostItems),
            ListState::Held => Some(ListNews::Differs),
            ListState::Refused => Some(ListNews::Refused),
            ListState::Outdated => Some(ListNews::Outdated),
            ListState::Waiting | ListState::Accepted | ListState::Storing | ListState::Dismissed => None,
        }
    }

    /// Returns the problems of a list's rows, the new ones first. A notice names only some.
    pub fn new_problems_first<'l>(&self, list: &'l ReceivedList) -> Vec<&'l RowProblem> {
        let problems = &list.report.problems;
        let mut ordered = match self.known_rows(list).first() {
            Some(known) => known.unknown(&list.report),
            None => Vec::new(),
        };
        let known: Vec<_> = problems.iter().filter(|problem| !ordered.contains(problem)).collect();
        ordered.extend(known);
        ordered
    }

    fn news_of_stored(&self, list: &ReceivedList) -> Option<ListNews> {
        let report = &list.report;
        if report.bad_rows > 0 && !self.known_rows(list).iter().any(|known| known.covers(report)) {
            return Some(ListNews::BadRows);
        }

        let last_reading = self.last.map(|last| &last.reading);
        let has_new_doubt = report.reading.as_ref().is_some_and(|reading| reading.has_new_doubt(last_reading));
        (has_new_doubt || !report.differences.is_empty()).then_some(ListNews::NeedsLook)
    }

    /// Returns the bad rows of the lists that this one continues, the closest first.
    fn known_rows(&self, list: &ReceivedList) -> Vec<KnownRows> {
        // Several loggers may send their files to one feed of changes. A good file of one repairs no row of another.
        let same_file = self.preceding.filter(|preceding| {
            list.settings.changes_only && preceding.path == list.path && preceding.state == ListState::Stored
        });
        let of_same_file = same_file.map(|preceding| KnownRows::from_report(&preceding.report));
        of_same_file.into_iter().chain(self.last.map(KnownRows::from_last)).collect()
    }
}

impl KnownRows {
    fn from_report(report: &ListReport) -> Self {
        Self { count: report.bad_rows, fingerprints: row_fingerprints(report) }
    }

    fn from_last(last: &LastList) -> Self {
        let fingerprints = if last.fingerprints.is_empty() {
            // Release 0.2.4 has stored only the first texts.
            last.problems.iter().map(|text| row_fingerprint(text)).collect()
        } else {
            last.fingerprints.clone()
        };
        Self { count: last.bad_rows, fingerprints }
    }

    /// Returns whether a list has no bad rows but these.
    fn covers(&self, report: &ListReport) -> bool {
        // A row without a fingerprint may be any of the unknown ones.
        let without_fingerprint = self.count.saturating_sub(self.fingerprints.len() as u64);
        report.bad_rows <= self.count && self.unknown(report).len() as u64 <= without_fingerprint
    }

    /// Returns the problems that match none of these rows. Each row matches one problem, so a second row with the same fault is
    /// unknown.
    fn unknown<'r>(&self, report: &'r ListReport) -> Vec<&'r RowProblem> {
        let mut unmatched: HashMap<u32, usize> = HashMap::new();
        for fingerprint in &self.fingerprints {
            *unmatched.entry(*fingerprint).or_default() += 1;
        }

        let mut unknown = Vec::new();
        for problem in &report.problems {
            match unmatched.get_mut(&row_fingerprint(&problem.text)) {
                Some(count @ 1..) => *count -= 1,
                _ => unknown.push(problem),
            }
        }
        unknown
    }
}

/// Returns the fingerprints of the bad rows that a report names.
pub(super) fn row_fingerprints(report: &ListReport) -> Vec<u32> {
    report.problems.iter().map(|problem| row_fingerprint(&problem.text)).collect()
}

/// Returns a hash of a row's problem that stays when the row moves.
///
/// The quoted cells count. Other numbers do not, such as that in `row 7 has the same key`.
fn row_fingerprint(problem: &str) -> u32 {
    let kept = with_quoting(problem).filter(|(char, is_quoted)| *is_quoted || !char.is_ascii_digit());
    let text: String = kept.map(|(char, _)| char).collect();
    fnv(text.as_bytes()) as u32
}

/// Returns whether a list is set aside like the `preceding` one, and for no further cause.
fn is_set_aside_alike(list: &ReceivedList, preceding: &ReceivedList) -> bool {
    // In a feed of changes, another file has other data, and no later list brings them.
    if list.settings.changes_only && list.path != preceding.path {
        return false;
    }
    if list.state != preceding.state {
        return false;
    }
    // A link may give another error page each time. The reason of an outdated list is always its age.
    if is_path_of_link(&list.path) || list.state == ListState::Outdated {
        return true;
    }
    let newly_lacks_items = list.state == ListState::Held && list.lacks_most_items() && !preceding.lacks_most_items();
    !newly_lacks_items && causes(list).is_subset(&causes(preceding))
}

/// Returns why a list is refused or held, without the numbers and quotations that differ from file to file.
fn causes(list: &ReceivedList) -> BTreeSet<String> {
    let cause = |reason: &String| {
        let kept = with_quoting(reason).filter(|(char, is_quoted)| !is_quoted && char.is_alphabetic());
        kept.map(|(char, _)| char).collect()
    };
    list.report.refusal.iter().chain(&list.doubts).map(cause).collect()
}

/// Returns each character, and whether it is within quotation marks as `{:?}` writes them.
fn with_quoting(text: &str) -> impl Iterator<Item = (char, bool)> {
    let mut is_quoted = false;
    let mut is_escaped = false;
    text.chars().map(move |char| {
        if char == '"' && !is_escaped {
            is_quoted = !is_quoted;
        }
        is_escaped = char == '\\' && !is_escaped;
        (char, is_quoted)
    })
}
