//! The wording of alerts, summaries and mails about sites.
//!
//! Each change becomes a [`Line`], the lines become a [`Draft`], and the draft becomes a mail or a message. A webhook gets
//! JSON instead.

use std::sync::Arc;

use serde_json::json;
use symphony_model::{
    alert::{Alert, Envelope, Notice, Recipients},
    change::{ChangeKind, ChangeSummary},
    item::Item,
    records::MailText,
    run::RunResult,
    text::with_separators,
};
use symphony_store::{Bundle, RunSummary};

use crate::{
    Nouns, Phrasing,
    draft::{Draft, Entry, Note},
    escape,
    line::Line,
    text::{encoded, many, short_line},
};

/// Most changes that a mail lists. Some mail programs cut a mail after 100 KB.
pub const LISTED_MAX: usize = 100;

/// Most changes of a mail that show the fields of their items, for the same reason.
const WITH_FIELDS_MAX: usize = 20;

/// Most changes that a summary lists if all of them are new items, as in a first run.
const LISTED_NEW_MAX: usize = 10;

/// Longest first line in a subject that also counts further changes, in characters.
const SUBJECT_LINE_LEN_MAX: usize = 150;

/// Most rules that a mail names.
const RULES_MAX: usize = 3;

/// Most problems that a mail names.
const FINDINGS_MAX: usize = 10;

/// Longest text of a problem, in characters.
pub(crate) const FINDING_LEN_MAX: usize = 1000;

/// Writes the texts for the rows of the outbox.
pub struct Notices {
    /// Base URL of the pages; empty if it is not known.
    pages: String,
    phrasing: Arc<dyn Phrasing>,
}

impl Notices {
    /// Returns a writer whose links lead to the pages at this base URL.
    pub fn new(pages: &str, phrasing: Arc<dyn Phrasing>) -> Self {
        Self { pages: pages.trim_end_matches('/').to_owned(), phrasing }
    }

    /// Returns the mail, or the request to a webhook or a service, with the alerts for these recipients.
    pub fn alerts(&self, recipients: &Recipients, bundle: Bundle) -> (MailText, Envelope) {
        let changes = match bundle {
            Bundle::Webhook(alerts) => return self.webhook_request(recipients, &alerts),
            Bundle::Mail(changes) => changes,
        };
        let draft = self.draft_changes(&changes, recipients, LISTED_MAX, "/app/changes");

        match &recipients.destination {
            Some(destination) => {
                let subject = message_title(&draft, &changes);
                let message = Draft { subject, ..draft }.into_message(changes.total());
                message.to(destination)
            }
            None => Draft { reason: self.reason_for_alerts(recipients), ..draft }.into_mail(&recipients.to),
        }
    }

    /// Returns the mail about the changes of a run. A managed site has a generated name, so the mail names its `label` instead.
    pub fn run_summary(&self, summary: &RunSummary, label: Option<&str>) -> (MailText, Envelope) {
        let RunSummary { site, result, changes, .. } = summary;
        let name = label.unwrap_or(site);
        let changes_page = match label {
            Some(_) => "/app/changes".to_owned(),
            None => format!("/app/changes?site={}", encoded(site)),
        };
        let listed_max = if is_all_new(changes) { LISTED_NEW_MAX } else { LISTED_MAX };

        let mut draft = self.draft_changes(changes, &Recipients::default(), listed_max, &changes_page);
        draft.subject = format!("{} ({name})", draft.subject);
        draft.paragraphs = vec![format!("{name}: {}.", counts_by_kind(changes))];
        draft.reason = "Symphony sends this after each run with changes. Rules in [[alerts]] replace it.".to_owned();

        if let Some(result) = result {
            if !result.complete {
                let text = "The run was not complete.".to_owned();
                draft.notes.push(Note { text, label: "Sites", url: self.link("/app/sites") });
            }
            if !result.reports.is_empty() {
                let text = format!("Reports of this run: {}.", short_line(&result.reports.join(", "), FINDING_LEN_MAX));
                draft.notes.push(Note { text, label: "Files", url: self.link("/app/files?reports=true") });
            }
        }
        draft.into_mail(&[])
    }

    /// Returns the notice about a site that has broken or recovered with this result.
    pub fn site_condition(&self, site: &str, result: &RunResult) -> Notice {
        let breaking = result.findings.iter().filter(|finding| finding.broken).take(FINDINGS_MAX);
        let problems: Vec<_> = breaking.map(|finding| short_line(&finding.text, FINDING_LEN_MAX)).collect();
        let (subject, intro) = match problems.first() {
            Some(first) => (
                format!("{site} cannot be read: {}", short_line(first, 100)),
                format!("The scraper cannot read {site}. Its items stay as they are stored, so changes go unnoticed."),
            ),
            None => (
                format!("{site} can be read again"),
                format!("The latest run has seen {}.", many(result.items_seen, "item")),
            ),
        };

        let draft = Draft {
            subject,
            paragraphs: [intro].into_iter().chain(problems).collect(),
            notes: vec![Note { text: String::new(), label: "Sites", url: self.link("/app/sites") }],
            reason: "Symphony sends this when a site breaks, and when it recovers.".to_owned(),
            ..Draft::default()
        };
        draft.into_notice()
    }

    /// Returns the notice about the items of start pages, and the watched items, that a run could not read, although their site works.
    pub fn unread_items(&self, site: &str, items: &[&Item], result: &RunResult) -> Notice {
        let entry = |item: &&Item| Entry {
            title: short_line(if item.title.trim().is_empty() { &item.url } else { &item.title }, 80),
            description: "its page fails, or no longer shows it".to_owned(),
            site: site.to_owned(),
            url: item.url.clone(),
            page: self.item_page(&item.id),
            ..Entry::default()
        };
        let entries: Vec<_> = items.iter().take(LISTED_MAX).map(entry).collect();
        let Nouns { item, change } = self.phrasing.nouns();
        let what = match entries.as_slice() {
            [entry] => entry.title.clone(),
            _ => many(items.len() as u64, &format!("tracked {item}")),
        };
        let findings = result.findings.iter().take(3).map(|finding| short_line(&finding.text, FINDING_LEN_MAX));
        let intro = format!("The rest of {site} works. Until this is repaired, no alert tells of a {change}.");
        let draft = Draft {
            subject: format!("{what} can no longer be read ({site})"),
            paragraphs: [intro].into_iter().chain(findings).collect(),
            entries,
            notes: vec![Note { text: String::new(), label: "Sites", url: self.link("/app/sites") }],
            reason: format!("Symphony sends this once for a {item} that has a watch, or whose address you have added."),
        };
        draft.into_notice()
    }

    /// Returns the sentence that names the rules behind a mail.
    pub(crate) fn reason_for_alerts(&self, recipients: &Recipients) -> String {
        let mut names: Vec<_> = recipients.other_rules.iter().chain([&recipients.rule]).collect();
        names.sort_unstable_by_key(|name| (name.is_empty(), *name));

        let source = |name: &&String| match name.as_str() {
            // A watch, and a rule that a managed site owns, have no name.
            "" => format!("an alert on the {}'s page, where you can change or remove it", self.phrasing.nouns().item),
            name => format!("the rule \"{name}\""),
        };
        let mut sources: Vec<_> = names.iter().take(RULES_MAX).map(source).collect();
        if names.len() > RULES_MAX {
            sources.push(many((names.len() - RULES_MAX) as u64, "more rule"));
        }
        format!("Symphony sent this because of {}.", sources.join(" and "))
    }

    /// Returns a draft that lists up to `listed_max` changes, the most important first. `changes_page` is the path of the
    /// page that shows all of them.
    fn draft_changes(
        &self,
        changes: &ChangeSummary,
        recipients: &Recipients,
        listed_max: usize,
        changes_page: &str,
    ) -> Draft {
        let mut lines: Vec<_> =
            changes.first.iter().map(|change| Line::new(change, recipients, &*self.phrasing)).collect();
        self.phrasing.sort(&mut lines);
        lines.truncate(listed_max);

        let own_subject = lines.first().and_then(|line| self.phrasing.subject(line));
        let has_own_subject = own_subject.is_some();
        let first_line = own_subject.or_else(|| lines.first().map(Line::to_string));

        let total = changes.total();
        let subject = match first_line {
            Some(first_line) if total == 1 => first_line,
            Some(first_line) if has_own_subject || !is_all_new(changes) => {
                format!("{}, and {}", short_line(&first_line, SUBJECT_LINE_LEN_MAX), many(total - 1, "more change"))
            }
            // Among items that are all new, the first is no more important than the others.
            _ => many(total, "new item"),
        };

        let mut entries: Vec<_> = lines.iter().map(|line| self.entry(line)).collect();
        for (entry, line) in entries.iter_mut().zip(&lines).take(WITH_FIELDS_MAX) {
            entry.fields =
                changes.records.get(&line.change.id).map(|record| line.other_fields(record)).unwrap_or_default();
        }
        let mut draft = Draft { subject, entries, ..Draft::default() };
        if total > 1 {
            if !has_own_subject {
                draft.paragraphs.push(format!("{}: {}.", many(total, "change"), counts_by_kind(changes)));
            }

            let unlisted = total.saturating_sub(lines.len() as u64);
            let text = if unlisted > 0 { format!("And {}.", many(unlisted, "more change")) } else { String::new() };
            draft.notes.push(Note { text, label: "All changes", url: self.link(changes_page) });
        }
        draft
    }

    /// Returns the entry of a change in a draft.
    fn entry(&self, line: &Line<'_>) -> Entry {
        let change = line.change;
        Entry {
            title: line.title(),
            description: line.description(),
            fields: Vec::new(),
            remark: self.phrasing.remark(change),
            site: change.site.clone(),
            url: change.values.url.clone(),
            is_record: self.phrasing.first_parts(line).is_none(),
            page: self.item_page(&change.item_id),
        }
    }

    /// Returns the request to a webhook. Its JSON has each alert as data and as a line of text.
    fn webhook_request(&self, recipients: &Recipients, alerts: &[Alert]) -> (MailText, Envelope) {
        let line = |alert: &Alert| escape::text(&Line::new(&alert.change, recipients, &*self.phrasing).to_string());
        let lines: Vec<_> = alerts.iter().map(line).collect();
        let entries = alerts.iter().zip(&lines).map(|(Alert { events, change }, line)| {
            json!({"events": events, "text": line, "page": self.item_page(&change.item_id), "change": change})
        });

        // `json!` would copy the alerts once more, and a change can take many megabytes.
        let members =
            [("rule", json!(recipients.rule)), ("text", json!(lines.join("\n"))), ("alerts", entries.collect())];
        let body = serde_json::Value::from_iter(members).to_string();

        let subject = format!("Webhook of the rule \"{}\": {}", recipients.rule, many(alerts.len() as u64, "alert"));
        let envelope = Envelope { webhook: recipients.webhook.clone(), ..Envelope::default() };
        (MailText { subject, body }, envelope)
    }

    /// Returns the URL of an item's page; none if the base URL is not known.
    pub fn item_page(&self, id: &str) -> Option<String> {
        self.link(&format!("/app/items/{}", encoded(id)))
    }

    /// Returns the URL of the page with this path; none if the base URL is not known.
    pub fn link(&self, path: &str) -> Option<String> {
        (!self.pages.is_empty()).then(|| format!("{}{path}", self.pages))
    }
}

/// Returns the title of a message with several changes, such as "3 changes: Cellar, and more". A subject of the
/// application, or one that counts new items, serves as the title too.
///
/// For a single change without a remark, [`Draft::into_message`] ignores this title, and takes that of the item.
fn message_title(draft: &Draft, changes: &ChangeSummary) -> String {
    match draft.entries.first() {
        Some(first) if first.remark.is_none() && !is_all_new(changes) => {
            format!("{}: {}, and more", many(changes.total(), "change"), first.title)
        }
        _ => draft.subject.clone(),
    }
}

fn is_all_new(changes: &ChangeSummary) -> bool {
    changes.counts.keys().all(|kind| *kind == ChangeKind::New)
}

/// Returns the numbers of the changes, such as "2 new, 1,200 changed".
fn counts_by_kind(changes: &ChangeSummary) -> String {
    let count = |(kind, count): (&ChangeKind, &u64)| format!("{} {}", with_separators(&count.to_string()), kind.name());
    changes.counts.iter().map(count).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::line::tests::change;

    fn mail(changes: ChangeSummary) -> (MailText, String) {
        let recipients = Recipients { rule: "tables".into(), ..Recipients::default() };
        let (text, envelope) =
            Notices::new("http://pages/", Arc::new(crate::PlainPhrasing)).alerts(&recipients, Bundle::Mail(changes));
        (text, envelope.html.unwrap())
    }

    #[test]
    fn text_and_html_link_to_the_shop_and_to_the_page_and_obey_no_markup() {
        let mut fall = change(ChangeKind::Changed, "<b>Oak</b>", json!({"rating": 4}), json!({"rating": 5}));
        let (text, html) = mail(ChangeSummary {
            counts: [(fall.kind, 1)].into(),
            first: vec![fall.clone()],
            ..ChangeSummary::default()
        });
        assert_eq!(text.subject, "<b>Oak</b>: rating 4 → 5");
        for link in ["https://shop.example/oak", "http://pages/app/items/a%201"] {
            assert!(text.body.contains(link) && html.contains(&format!("href=\"{link}\"")), "{link}");
        }
        assert!(!html.contains("<b>Oak"));
        fall.values.url = "javascript:alert(1)".into();
        assert!(
            !mail(ChangeSummary { counts: [(fall.kind, 1)].into(), first: vec![fall], ..ChangeSummary::default() })
                .1
                .contains("javascript")
        );
    }

    #[test]
    fn a_mail_about_many_changes_counts_all_and_stays_small() {
        let new = change(ChangeKind::New, &"Oak ".repeat(500), json!({}), json!({"rating": 5}));
        let (text, html) = mail(ChangeSummary {
            counts: [(new.kind, 100_000)].into(),
            first: vec![new; 500],
            ..ChangeSummary::default()
        });
        assert_eq!(text.subject, "100,000 new items");
        assert!(text.body.contains("And 99,900 more changes") && text.body.len() + html.len() < 100_000);
    }
}
