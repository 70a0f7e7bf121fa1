//! The wording of what became of a price list, for its mail and its page.

use symphony_model::lists::{EarlierLists, ListEffect, ListNews, ReceivedList};
use symphony_model::{
    alert::Notice,
    feed::{ColumnRole, ListState},
};

use crate::{
    Notices,
    draft::{Draft, Note},
    many,
    text::short_line,
};

/// Most bad rows that a mail names.
const ROWS_MAX: usize = 20;

/// Returns the path of the page of a stored file.
pub fn list_page(sha256: &str) -> String {
    format!("/app/files/{sha256}/rows")
}

/// Returns where a list stands, in sentences.
pub fn describe_list_state(list: &ReceivedList) -> String {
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
fn slight_differences(list: &ReceivedList, opening: &str) -> String {
    let differences = list.report.differences.iter().skip(list.doubts.len());
    let slight: Vec<_> = differences.map(|difference| difference.reason.as_str()).collect();
    if slight.is_empty() { String::new() } else { format!(" {opening}: {}.", slight.join("; ")) }
}

fn why_held(list: &ReceivedList) -> String {
    let ListEffect { before, missing, .. } = list.effect;
    let items = many(before, "item");
    let doubts = list.doubts.join("; ");
    let has_prices = list.report.reading.as_ref().is_none_or(|reading| reading.heading(ColumnRole::Price).is_some());
    let further_remedy = if has_prices || missing == 0 || list.settings.rows_come_and_go {
        ""
    } else {
        " If its rows come and go, as open alarms do, set `rows_come_and_go = true`."
    };
    if doubts.is_empty() {
        return format!(
            "The list lacks {missing} of the feed's {items}. Nothing has changed. If they are gone, accept the list under \
             Problems.{further_remedy} If the supplier sends only changes, set `changes_only`."
        );
    }
    let lack =
        if list.lacks_most_items() { format!("; it lacks {missing} of the feed's {items}") } else { String::new() };
    format!(
        "The list differs from the last one: {doubts}{lack}. Nothing has changed. If its rows are read rightly, accept the \
         list under Problems. Otherwise dismiss it, or change the feed's columns, sheet or other settings.{further_remedy}"
    )
}

impl Notices {
    /// Returns the notice about a list, unless it has nothing new to tell after the `earlier` ones.
    pub fn list_outcome(&self, list: &ReceivedList, earlier: EarlierLists<'_>) -> Option<Notice> {
        let ReceivedList { report, settings, .. } = list;
        let description = match earlier.news(list)? {
            ListNews::Differs => "differs from the last list, and waits for you".to_owned(),
            ListNews::LacksMostItems => "lacks most items, and waits for you".to_owned(),
            ListNews::Refused => "cannot be read".to_owned(),
            ListNews::Outdated => "is older than the stored list".to_owned(),
            ListNews::BadRows => format!("has {} that cannot be read", many(report.bad_rows, "row")),
            ListNews::NeedsLook => "is stored, but needs a look".to_owned(),
        };
        let mut paragraphs = vec![describe_list_state(list)];
        paragraphs.extend(list.evidence());
        if list.state == ListState::Stored && report.bad_rows > 0 {
            paragraphs.push("These rows were left out. Their items stay as they were.".to_owned());
            paragraphs.extend(earlier.new_problems_first(list).into_iter().take(ROWS_MAX).map(ToString::to_string));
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
        let subject = format!("{} {description} ({})", short_line(list.file_name(), 80), settings.name);
        let reason = format!("Symphony sent this because {} belongs to the feed \"{}\".", list.path, settings.name);
        Some(Draft { subject, paragraphs, notes, reason, ..Draft::default() }.into_notice())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use symphony_model::lists::ListReading;

    use super::*;

    #[test]
    fn only_a_held_table_without_prices_names_the_setting_for_rows_that_come_and_go() {
        for doubts in [vec![], vec!["many goods have new numbers"]] {
            for (role, is_named) in [("name", true), ("price", false)] {
                let list = json!({
                    "id": 1, "settings": {"name": "alarms"}, "path": "", "sha256": "", "modified_at_ms": 0, "state": "held",
                    "attempts": 0, "started_at_ms": 0, "stored_row": 0, "effect": {"before": 9, "missing": 8},
                    "doubts": doubts, "report": {},
                });
                let mut list: ReceivedList = serde_json::from_value(list).unwrap();
                let headings = [(role.to_owned(), "A".to_owned())].into();
                list.report.reading = Some(ListReading { headings, ..ListReading::default() });
                assert_eq!(describe_list_state(&list).contains("`rows_come_and_go = true`"), is_named, "{role}");
            }
        }
    }
}
