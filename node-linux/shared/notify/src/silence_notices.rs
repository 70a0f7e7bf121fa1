//! The wording of the alerts about silent items and sources.

use serde_json::json;
use symphony_model::{
    alert::{Envelope, Recipients, Rule, silence::SilenceNews},
    records::MailText,
    table::Cell,
};

use crate::{
    Notices,
    draft::{Draft, Entry, Note},
    escape,
    text::{encoded, many, short_line},
};

/// Longest title, in characters.
const TITLE_LEN_MAX: usize = 100;

impl Notices {
    /// Returns the mail, the message or the request to a webhook that has the `listed` news. The first two count `all`.
    pub fn silence(
        &self,
        rule: &Rule,
        to: &Recipients,
        listed: &[SilenceNews],
        all: &[SilenceNews],
    ) -> (MailText, Envelope) {
        let entries: Vec<_> = listed.iter().map(|news| self.silence_entry(news)).collect();
        if to.webhook.is_some() {
            return webhook_request(rule, listed, &entries);
        }

        let unlisted = all.len().saturating_sub(listed.len()) as u64;
        let more = (unlisted > 0).then(|| Note {
            text: format!("And {unlisted} more."),
            label: "Items",
            url: self.link("/app/items"),
        });
        let draft = Draft { subject: subject(all), entries, notes: Vec::from_iter(more), ..Draft::default() };
        match &to.destination {
            Some(destination) => draft.into_message(all.len() as u64).to(destination),
            None => Draft { reason: self.reason_for_alerts(&rule.recipients), ..draft }.into_mail(&to.to),
        }
    }

    fn silence_entry(&self, news: &SilenceNews) -> Entry {
        let time = Cell::Time(news.seen_at_ms).into_csv();
        let time = format!("{} UTC", time.get(.."2027-01-31T06:00".len()).unwrap_or(&time).replace('T', " "));
        Entry {
            title: short_line(&news.title, TITLE_LEN_MAX),
            description: if news.is_back { format!("back, heard at {time}") } else { format!("silent since {time}") },
            site: news.site.clone(),
            is_record: true,
            page: match &news.item_id {
                Some(id) => self.item_page(id),
                None => self.link(&format!("/app/changes?site={}", encoded(&news.site))),
            },
            ..Entry::default()
        }
    }
}

/// Returns "Cellar is silent", or "Cellar and 2 others are silent; Attic is back".
fn subject(all: &[SilenceNews]) -> String {
    let part = |(is_back, state): (bool, &str)| {
        let mut some = all.iter().filter(|news| news.is_back == is_back);
        let first = some.next()?;
        Some(match some.count() as u64 {
            0 => format!("{} is {state}", short_line(&first.title, TITLE_LEN_MAX)),
            others => format!("{} and {} are {state}", short_line(&first.title, TITLE_LEN_MAX), many(others, "other")),
        })
    };
    [(false, "silent"), (true, "back")].into_iter().filter_map(part).collect::<Vec<_>>().join("; ")
}

/// Has the form of other alerts, with `silence` in the place of `change`.
fn webhook_request(rule: &Rule, listed: &[SilenceNews], entries: &[Entry]) -> (MailText, Envelope) {
    let lines: Vec<_> = entries.iter().map(|it| escape::text(&format!("{}: {}", it.title, it.description))).collect();
    let alert = |((news, entry), line): ((&SilenceNews, &Entry), &String)| {
        let event = if news.is_back { "no_longer_silent" } else { "silent" };
        let silence = json!({"site": news.site, "item_id": news.item_id, "seen_at_ms": news.seen_at_ms});
        json!({"events": [event], "text": line, "page": entry.page, "silence": silence})
    };
    let alerts: Vec<_> = listed.iter().zip(entries).zip(&lines).map(alert).collect();

    let Recipients { rule: name, webhook, .. } = &rule.recipients;
    let subject = format!("Webhook of the rule \"{name}\": {}", many(alerts.len() as u64, "alert"));
    let body = json!({"rule": name, "text": lines.join("\n"), "alerts": alerts}).to_string();
    (MailText { subject, body }, Envelope { webhook: webhook.clone(), ..Envelope::default() })
}
