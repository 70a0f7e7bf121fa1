//! The wording of what became of a price list, for its mail and its page.

use symphony_model::{
    alert::Envelope,
    feed::{ListEffect, ListState, PriceList},
    records::MailText,
};

use super::{Notices, letter::Letter, line::shorten, many};

/// Most bad rows that a mail names.
const ROWS_MAX: usize = 20;

/// Returns the path of the page of a stored file.
pub(crate) fn list_page(sha256: &str) -> String {
    format!("/app/files/{sha256}/rows")
}

/// Returns where a list stands, in sentences.
pub(crate) fn standing(list: &PriceList) -> String {
    let ListEffect { before, missing, new, changed, gone } = list.effect;
    match list.state {
        ListState::Waiting | ListState::Accepted => "The list waits to be read.".to_owned(),
        ListState::Storing => format!("The list is being stored, so far up to row {}.", list.stored_row),
        ListState::Stored => {
            format!(
                "The list is stored, with {}: {new} new, {changed} changed, {gone} gone.",
                many(list.report.items, "item")
            )
        }
        ListState::Held => format!(
            "The list lacks {missing} of the feed's {}. Nothing has changed. If they are gone, accept the list under \
             Problems. If the supplier sends only changes, set `changes_only`.",
            many(before, "item")
        ),
        ListState::Refused => {
            format!(
                "The list cannot be read: {}. Nothing has changed.",
                list.report.refusal.as_deref().unwrap_or_default()
            )
        }
        ListState::Outdated => "A newer list of the feed is stored, so this one has changed nothing.".to_owned(),
        ListState::Dismissed => "An operator has dismissed the list. Nothing has changed.".to_owned(),
    }
}

impl Notices {
    /// Returns the mail about a list, unless all of it is stored.
    pub(crate) fn of_list(&self, list: &PriceList) -> Option<(MailText, Envelope)> {
        let PriceList { report, settings, .. } = list;
        let news = match list.state {
            ListState::Held => "lacks most items, and waits for you".to_owned(),
            ListState::Refused => "cannot be read".to_owned(),
            ListState::Outdated => "is older than the stored list".to_owned(),
            ListState::Stored if report.bad_rows > 0 => {
                format!("has {} that cannot be read", many(report.bad_rows, "row"))
            }
            _ => return None,
        };
        let mut paragraphs = vec![standing(list)];
        if list.state == ListState::Stored {
            paragraphs.push("These rows were left out. Their items stay as they were.".to_owned());
            paragraphs.extend(report.problems.iter().take(ROWS_MAX).map(ToString::to_string));
            let unlisted = report.bad_rows.saturating_sub(ROWS_MAX as u64);
            paragraphs.extend((unlisted > 0).then(|| format!("And {}.", many(unlisted, "more row"))));
            paragraphs.extend(report.warnings.iter().map(|warning| format!("Note: {warning}.")));
        }
        let mut notes = vec![(String::new(), "The file and its rows", self.link(&list_page(&list.sha256)))];
        notes.extend((list.state == ListState::Held).then(|| (String::new(), "Problems", self.link("/app/problems"))));
        let subject = format!("{} {news} ({})", shorten(list.file_name(), 80), settings.name);
        let reason = format!("Symphony sent this because {} belongs to the feed \"{}\".", list.path, settings.name);
        Some(Letter { subject, paragraphs, notes, reason, ..Letter::default() }.to(&[]))
    }
}
