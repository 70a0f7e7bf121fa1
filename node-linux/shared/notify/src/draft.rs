//! The parts of a notice, and their layout as the text of a mail, as HTML, and as a message for a service.

use std::fmt::Write as _;

use maud::{DOCTYPE, Markup, html};
use symphony_model::{
    alert::{Envelope, Message, MessageLine, Notice},
    records::MailText,
};
use url::Url;

const BODY: &str = "font: 15px/1.5 system-ui, sans-serif; max-width: 44em; margin: 0; padding: 16px";
const CELL: &str = "padding: 8px 16px 8px 0; border-top: 1px solid #8884; vertical-align: top";
const MUTED: &str = "color: #767676; font-size: 13px";

/// The parts of a mail, in their order.
#[derive(Default)]
pub struct Draft {
    /// The subject of the mail.
    pub subject: String,
    /// Paragraphs before the entries.
    pub paragraphs: Vec<String>,
    /// The items that the mail is about.
    pub entries: Vec<Entry>,
    /// Paragraphs after the entries.
    pub notes: Vec<Note>,
    /// Why the reader gets the mail.
    pub reason: String,
}

/// A paragraph that ends with a link to a page of Symphony.
pub struct Note {
    /// The text before the link.
    pub text: String,
    /// The text of the link.
    pub label: &'static str,
    /// None if the URL of the pages is unknown.
    pub url: Option<String>,
}

/// An item, and what has happened to it.
#[derive(Default)]
pub struct Entry {
    /// What people call the item.
    pub title: String,
    /// What has happened to it.
    pub description: String,
    /// Names and values of the item's short fields. Only a mail has them.
    pub fields: Vec<(String, String)>,
    /// See [`Phrasing::remark`](crate::Phrasing::remark).
    pub remark: Option<String>,
    /// Where it comes from.
    pub site: String,
    /// The URL of the item, as its source has given it.
    pub url: String,
    /// Whether the item is a plain record, so that its URL is called a source, and no shop.
    pub is_record: bool,
    /// The URL of the item's page in Symphony.
    pub page: Option<String>,
}

impl Draft {
    /// Returns the mail for `to`, or for the recipients of `mail.to` if that is empty.
    pub(crate) fn into_mail(self, to: &[String]) -> (MailText, Envelope) {
        let envelope = Envelope { to: to.to_vec(), html: Some(self.html().into_string()), webhook: None };
        (MailText { body: self.text(), subject: self.subject }, envelope)
    }

    /// Returns the mail and the message about a problem.
    pub fn into_notice(self) -> Notice {
        let mut lines: Vec<_> =
            self.paragraphs.iter().map(|text| MessageLine { text: text.clone(), url: None }).collect();
        lines.extend(self.entries.iter().map(Entry::line));
        for Note { label, url, .. } in self.notes.iter().filter(|note| note.url.is_some()) {
            lines.push(MessageLine { text: format!("{label}:"), url: url.clone() });
        }

        let page = self.notes.iter().find_map(|note| note.url.clone());
        let message = Message { title: self.subject.clone(), lines, unlisted: 0, page };

        let (text, Envelope { html, .. }) = self.into_mail(&[]);
        Notice { text, html, message }
    }

    /// Returns the message for a notification service about `total` changes.
    pub(crate) fn into_message(self, total: u64) -> Message {
        let unlisted = total.saturating_sub(self.entries.len() as u64);
        let page = self.notes.into_iter().find_map(|note| note.url);

        match self.entries.as_slice() {
            // The title of the message names a single item, so its line does not repeat the name.
            [entry] if unlisted == 0 => {
                let text = format!("{} ({}){}", entry.description, entry.site, entry.appended_remark());
                let title = if entry.remark.is_some() { self.subject } else { entry.title.clone() };
                Message { title, lines: vec![MessageLine { text, ..entry.line() }], unlisted, page }
            }
            entries => {
                Message { title: self.subject, lines: entries.iter().map(Entry::line).collect(), unlisted, page }
            }
        }
    }

    /// Returns the body of the mail as plain text.
    fn text(&self) -> String {
        let mut text: String = self.paragraphs.iter().flat_map(|paragraph| [paragraph, "\n\n"]).collect();

        // Writing to a string cannot fail.
        for entry in &self.entries {
            let _ = writeln!(text, "{}: {}", entry.title, entry.description);
            text.extend(entry.remark.as_ref().map(|remark| format!("  {remark}\n")));
            text.extend(entry.fields.iter().map(|(name, value)| format!("  {name}: {value}\n")));
            let label = if entry.is_record { "Source:" } else { "Shop:" };
            text.extend(entry.web_url().map(|url| format!("  {label:<8} {url}\n")));
            text.extend(entry.page.as_ref().map(|url| format!("  History: {url}\n")));
            text.push('\n');
        }

        for Note { text: note, label, url } in &self.notes {
            let mut lines = Vec::new();
            lines.extend((!note.is_empty()).then(|| note.clone()));
            lines.extend(url.as_ref().map(|url| format!("{label}: {url}")));
            let _ = writeln!(text, "{}\n", lines.join("\n"));
        }

        text + "-- \n" + &self.reason + "\n"
    }

    fn html(&self) -> Markup {
        html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (self.subject) }
                }
                body style=(BODY) {
                    @for paragraph in &self.paragraphs { p { (paragraph) } }
                    @if !self.entries.is_empty() {
                        table style="border-collapse: collapse; width: 100%" { @for entry in &self.entries { (entry.row()) } }
                    }
                    @for Note { text: note, label, url } in &self.notes {
                        p { (note) @if let Some(url) = url { " " a href=(url) { (label) } } }
                    }
                    p style=(MUTED) { (self.reason) }
                }
            }
        }
    }
}

impl Entry {
    /// Returns the item's URL if it has the scheme `http` or `https`. Others, such as `javascript:`, are left out.
    fn web_url(&self) -> Option<Url> {
        Url::parse(&self.url).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
    }

    /// Returns the entry as a line of a message.
    fn line(&self) -> MessageLine {
        // An item without a URL, such as the row of a table, links to its page in Symphony.
        let url = self.web_url().map(String::from).or_else(|| self.page.clone());
        let text = format!("{}: {} ({}){}", self.title, self.description, self.site, self.appended_remark());
        MessageLine { text, url }
    }

    fn appended_remark(&self) -> String {
        self.remark.as_ref().map(|remark| format!(". {remark}")).unwrap_or_default()
    }

    /// Returns the entry as a row of the table in the HTML.
    fn row(&self) -> Markup {
        html! {
            tr {
                td style=(CELL) {
                    @if let Some(url) = self.web_url() { a href=(url) { (self.title) } } @else { (self.title) }
                    div style=(MUTED) { (self.site) @if let Some(url) = &self.page { " · " a href=(url) { "history" } } }
                }
                td style=(CELL) {
                    b { (self.description) }
                    @if let Some(remark) = &self.remark { div { (remark) } }
                    @for (name, value) in &self.fields { div { span style=(MUTED) { (name) } " " (value) } }
                }
            }
        }
    }
}
