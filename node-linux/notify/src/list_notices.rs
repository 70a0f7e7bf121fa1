//! The wording of what became of a price list, for its mail and its page.

use symphony_model::{
    alert::Notice,
    feed::{LastList, ListEffect, ListState, PriceList},
};

use crate::{
    Notices,
    draft::{Draft, Note},
    many,
    text::shorten,
};

/// Most bad rows that a mail names.
const ROWS_MAX: usize = 20;

/// Returns the path of the page of a stored file.
pub fn list_page(sha256: &str) -> String {
    format!("/app/files/{sha256}/rows")
}

/// Returns where a list stands, in sentences.
pub fn describe_list_state(list: &PriceList) -> String {
    let ListEffect { new, changed, gone, .. } = list.effect;
    match list.state {
        ListState::Waiting | ListState::Accepted => "The list waits to be read.".to_owned(),
        ListState::Storing => format!("The list is being stored, so far up to row {}.", list.stored_row),
        ListState::Stored => {
            let items = many(list.report.items, "item");
            let stored = format!("The list is stored, with {items}: {new} new, {changed} changed, {gone} gone.");
            stored + &slight_differences(list, "It differs from the last one")
        }
        ListState::Held => why_held(list) + &slight_differences(list, "Before you accept it, also note"),
        ListState::Refused => {
            format!(
                "The list cannot be read: {}. Nothing has changed.",
                list.report.refusal.as_deref().unwrap_or_default()
            )
        }
        ListState::Outdated => "A newer list of the feed has replaced this one, so it has changed nothing.".to_owned(),
        ListState::Dismissed => "An operator has dismissed the list. Nothing has changed.".to_owned(),
    }
}

/// Returns a further sentence with the differences that do not hold a list, or nothing.
fn slight_differences(list: &PriceList, opening: &str) -> String {
    let differences = list.report.differences.iter().skip(list.doubts.len());
    let slight: Vec<_> = differences.map(|difference| difference.reason.as_str()).collect();
    if slight.is_empty() { String::new() } else { format!(" {opening}: {}.", slight.join("; ")) }
}

fn why_held(list: &PriceList) -> String {
    let ListEffect { before, missing, .. } = list.effect;
    let items = many(before, "item");
    let doubts = list.doubts.join("; ");
    if doubts.is_empty() {
        return format!(
            "The list lacks {missing} of the feed's {items}. Nothing has changed. If they are gone, accept the list under \
             Problems. If the supplier sends only changes, set `changes_only`."
        );
    }
    let lack =
        if list.lacks_most_items() { format!("; it lacks {missing} of the feed's {items}") } else { String::new() };
    format!(
        "The list differs from the last one: {doubts}{lack}. Nothing has changed. If its rows are read rightly, accept the \
         list under Problems. Otherwise dismiss it, or change the feed's columns, sheet or other settings."
    )
}

impl Notices {
    /// Returns the notice about a list, unless all of it is stored, and it has neither a difference from the `last` one nor
    /// a new doubt.
    pub fn price_list(&self, list: &PriceList, last: Option<&LastList>) -> Option<Notice> {
        let PriceList { report, settings, .. } = list;
        // A link may give a new file every hour, in which the supplier has not corrected the rows.
        let are_rows_known = list.is_from_link() && last.is_some_and(|last| last.had_bad_rows_of(report));
        let has_new_doubt = report.reading.as_ref().is_some_and(|it| it.has_new_doubt(last.map(|last| &last.reading)));
        let description = match list.state {
            ListState::Held if !list.doubts.is_empty() => "differs from the last list, and waits for you".to_owned(),
            ListState::Held => "lacks most items, and waits for you".to_owned(),
            ListState::Refused => "cannot be read".to_owned(),
            ListState::Outdated => "is older than the stored list".to_owned(),
            ListState::Stored if report.bad_rows > 0 && !are_rows_known => {
                format!("has {} that cannot be read", many(report.bad_rows, "row"))
            }
            ListState::Stored if has_new_doubt || !report.differences.is_empty() => {
                "is stored, but needs a look".to_owned()
            }
            _ => return None,
        };
        let mut paragraphs = vec![describe_list_state(list)];
        paragraphs.extend(list.evidence());
        if list.state == ListState::Stored && report.bad_rows > 0 {
            paragraphs.push("These rows were left out. Their items stay as they were.".to_owned());
            paragraphs.extend(report.problems.iter().take(ROWS_MAX).map(ToString::to_string));
            let unlisted = report.bad_rows.saturating_sub(ROWS_MAX as u64);
            paragraphs.extend((unlisted > 0).then(|| format!("And {}.", many(unlisted, "more row"))));
        }
        paragraphs.extend(report.warnings.iter().chain(&report.notes).map(|note| format!("Note: {note}.")));
        let mut notes = vec![Note {
            text: String::new(),
            label: "The file and its rows",
            url: self.link(&list_page(&list.sha256)),
        }];
        notes.extend((list.state == ListState::Held).then(|| Note {
            text: String::new(),
            label: "Problems",
            url: self.link("/app/problems"),
        }));
        let subject = format!("{} {description} ({})", shorten(list.file_name(), 80), settings.name);
        let reason = format!("Symphony sent this because {} belongs to the feed \"{}\".", list.path, settings.name);
        Some(Draft { subject, paragraphs, notes, reason, ..Draft::default() }.notice())
    }
}
