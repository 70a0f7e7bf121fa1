//! Gives a message the form of its service, within the limits that the service documents.
//!
//! A link is its address itself, or has its host as its label. So the words of a shop never lead anywhere else.

use std::time::Duration;

use maud::html;
use serde_json::{Value, json};
use symphony_model::{
    alert::{Destination, Message, destination::Service},
    text::with_separators,
};
use symphony_protocols::direction::is_mark;
use url::Url;

use super::line::shorten;
use crate::escape;

/// Longest title and longest line, in characters. Slack takes a title of 150, and one line with its link fits everywhere.
const TITLE_LEN_MAX: usize = 140;
const LINE_LEN_MAX: usize = 400;

/// Most lines of a message. It is read on a phone.
const LINES_MAX: usize = 10;

/// A text, and where it leads.
type Line = (String, Option<Url>);

/// A message whose texts and links are safe.
struct Content<'a> {
    title: &'a str,
    lines: &'a [Line],
    /// The number of the other lines, with a link to all.
    footer: Option<Line>,
}

/// Returns the least time between two messages to one destination.
pub fn gap(service: Service) -> Duration {
    Duration::from_secs(match service {
        Service::Slack | Service::Gotify => 1,
        // 30 messages a minute in a channel.
        Service::Discord => 2,
        // 20 messages a minute in a group.
        Service::Telegram => 3,
        // The defaults of ntfy and Synapse, and the pace that Pushover asks for. Apprise may send to any of them.
        Service::Ntfy | Service::Matrix | Service::Pushover | Service::Apprise => 5,
        // A workflow posts 25 times in 300 s.
        Service::Teams => 12,
    })
}

/// Returns the URL of the request. Without a version, Discord serves version 6, whose pauses are in milliseconds.
pub fn url(destination: &Destination) -> String {
    if destination.service == Service::Discord {
        destination.endpoint.replacen("/api/webhooks/", "/api/v10/webhooks/", 1)
    } else {
        destination.endpoint.clone()
    }
}

/// Returns the body of the request. Lines that do not fit are counted.
pub fn body(destination: &Destination, message: &Message) -> Value {
    let service = destination.service;
    let safe = |text: &str, len_max| {
        let line = shorten(&text.replace(is_mark, ""), len_max);
        if matches!(service, Service::Ntfy | Service::Gotify | Service::Pushover) { line } else { escape::text(&line) }
    };
    let title =
        Some(safe(&message.title, TITLE_LEN_MAX)).filter(|it| !it.is_empty()).unwrap_or_else(|| "Symphony".into());
    let lines =
        message.lines.iter().map(|line| (safe(&line.text, LINE_LEN_MAX), line.url.as_deref().and_then(escape::url)));
    let lines: Vec<_> = lines.take(LINES_MAX).collect();
    let with = |count: usize| {
        let unlisted = message.unlisted + (message.lines.len() - count) as u64;
        let page = message.page.as_deref().and_then(escape::url);
        let footer = (unlisted > 0).then(|| (format!("And {} more.", with_separators(&unlisted.to_string())), page));
        form(destination, &Content { title: &title, lines: lines.get(..count).unwrap_or_default(), footer })
    };
    let fitting = (0..=lines.len()).rev().map(with).find(|(_, fits)| *fits);
    let (mut body, _) = fitting.unwrap_or_else(|| with(0));
    let target = match service {
        Service::Ntfy => Some("topic"),
        Service::Telegram => Some("chat_id"),
        Service::Slack => Some("channel"),
        Service::Pushover => Some("user"),
        Service::Discord | Service::Teams | Service::Gotify | Service::Matrix | Service::Apprise => None,
    };
    if let Some(members) = body.as_object_mut() {
        members.extend(target.zip(destination.target.as_deref()).map(|(name, it)| (name.to_owned(), it.into())));
        members.extend(destination.options.clone());
        members.retain(|name, value| !value.is_null() && name != Destination::NO_DISCOVERY);
    }
    body
}

/// Returns the body, and whether it is within the service's limit.
fn form(destination: &Destination, content: &Content<'_>) -> (Value, bool) {
    let (title, link) = (content.title, content.link());
    let units = |text: &str| text.encode_utf16().count();
    match destination.service {
        // A longer text would become an attachment.
        Service::Ntfy => {
            let message = content.plain(true);
            (json!({"title": title, "message": message, "click": link}), message.len() <= 4096)
        }
        Service::Gotify => {
            let click = link.map(|url| json!({"click": {"url": url}}));
            let extras = json!({"client::display": {"contentType": "text/plain"}, "client::notification": click.unwrap_or(json!({}))});
            (json!({"title": title, "message": content.plain(true), "extras": extras}), true)
        }
        Service::Pushover => {
            let message = content.plain(content.all().count() > 1);
            (json!({"title": title, "message": message, "url": link}), message.chars().count() <= 1024)
        }
        Service::Apprise => {
            let text = content.plain(true);
            (json!({"title": title, "body": text, "type": "info", "format": "text"}), units(&text) <= 1800)
        }
        Service::Telegram => {
            let text = content.html("\n");
            let body = json!({"text": text, "parse_mode": "HTML", "link_preview_options": {"is_disabled": true}});
            (body, units(&text) <= 4096)
        }
        // An empty `m.mentions` turns off the search for names in the text.
        Service::Matrix => {
            let body = json!({
                "msgtype": "m.text", "body": format!("{title}\n{}", content.plain(true)), "m.mentions": {},
                "format": "org.matrix.custom.html", "formatted_body": content.html("<br>"),
            });
            within(body, 60_000)
        }
        Service::Discord => {
            let line = |(text, url): &Line| match url {
                Some(url) => format!("{text} [{}]({url})", host(url)),
                None => text.clone(),
            };
            let description = content.all().map(line).collect::<Vec<_>>().join("\n");
            let embeds = [json!({"title": title, "description": description})];
            (json!({"embeds": embeds, "allowed_mentions": {"parse": []}}), units(&description) <= 4096)
        }
        // A workflow takes only variables with text.
        Service::Slack if destination.login.is_none() && !destination.endpoint.contains("/services/") => {
            within(json!({"text": format!("{title}\n{}", content.plain(true))}), 4000)
        }
        // Slack refuses blocks of about 13,000 characters.
        Service::Slack => within(slack(content), 12_000),
        Service::Teams => within(teams(content), 24_000),
    }
}

fn within(body: Value, size_max: usize) -> (Value, bool) {
    let fits = body.to_string().len() <= size_max;
    (body, fits)
}

/// Slack reads no markup in these blocks. The `text` is for notifications.
fn slack(content: &Content<'_>) -> Value {
    let section = |(text, url): &Line| {
        let link = url.iter().map(|url| json!({"type": "link", "url": url, "text": host(url)}));
        let elements: Vec<_> = [json!({"type": "text", "text": format!("{text} ")})].into_iter().chain(link).collect();
        json!({"type": "rich_text_section", "elements": elements})
    };
    let header = json!({"type": "header", "text": {"type": "plain_text", "text": content.title, "emoji": false}});
    let lines = content.all().map(|line| json!({"type": "rich_text", "elements": [section(line)]}));
    let first = content.lines.first().filter(|_| content.all().count() == 1).map(|(text, _)| format!(": {text}"));
    let text = format!("{}{}", content.title, first.unwrap_or_default()).replace('&', "&amp;");
    let blocks: Vec<_> = [header].into_iter().chain(lines).collect();
    json!({"text": text, "mrkdwn": false, "unfurl_links": false, "blocks": blocks})
}

/// Unlike a `TextBlock` of an Adaptive Card, a `TextRun` has no Markdown.
fn teams(content: &Content<'_>) -> Value {
    let block = |inlines: Vec<Value>| json!({"type": "RichTextBlock", "inlines": inlines});
    let line = |(text, url): &Line| {
        let open =
            |url| json!({"type": "TextRun", "text": host(url), "selectAction": {"type": "Action.OpenUrl", "url": url}});
        let text = json!({"type": "TextRun", "text": format!("{} ", text.replace("{{", "{ {"))});
        block([text].into_iter().chain(url.as_ref().map(open)).collect())
    };
    let title = block(vec![json!({"type": "TextRun", "text": content.title.replace("{{", "{ {"), "weight": "Bolder"})]);
    let body: Vec<_> = [title].into_iter().chain(content.all().map(line)).collect();
    let card = json!({"type": "AdaptiveCard", "version": "1.4", "body": body});
    json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}]})
}

fn host(url: &Url) -> &str {
    url.host_str().unwrap_or_default()
}

impl Content<'_> {
    fn all(&self) -> impl Iterator<Item = &Line> {
        self.lines.iter().chain(&self.footer)
    }

    /// Returns where a tap on the message leads: to its best news.
    fn link(&self) -> Option<&Url> {
        self.all().find_map(|(_, url)| url.as_ref())
    }

    fn plain(&self, with_links: bool) -> String {
        let line = |(text, url): &Line| match url.as_ref().filter(|_| with_links) {
            Some(url) => format!("{text}\n{url}"),
            None => text.clone(),
        };
        let text = self.all().map(line).collect::<Vec<_>>().join("\n");
        if text.is_empty() { self.title.to_owned() } else { text }
    }

    fn html(&self, line_break: &str) -> String {
        let line = |(text, url): &Line| html! { (text) @if let Some(url) = url { " " a href=(url) { (host(url)) } } };
        let lines = [html! { b { (self.title) } }].into_iter().chain(self.all().map(line));
        lines.map(String::from).collect::<Vec<_>>().join(line_break)
    }
}

#[cfg(test)]
mod tests {
    use symphony_model::alert::MessageLine;

    use super::*;

    /// Each with the place of its text, and that text's limit in characters.
    const SERVICES: [(&str, &str, usize); 9] = [
        ("ntfy://topic", "/message", 4096),
        ("gotify://a.example/token", "/message", 60_000),
        ("pover://user@token", "/message", 1024),
        ("tgram://1:token/2", "/text", 4096),
        ("discord://1/token", "/embeds/0/description", 4096),
        ("slack://a/b/c", "/blocks", 13_000),
        ("workflows://a.example/id/signature", "/attachments", 28_000),
        ("matrix://token@a.example/room", "/formatted_body", 65_000),
        ("apprise://a.example/key", "/body", 2000),
    ];

    fn body_for(url: &str, title: &str, lines: usize) -> Value {
        let line =
            |number| MessageLine { text: format!("{number}. {title}"), url: Some("https://shop.example/oak".into()) };
        let message = Message { title: title.into(), lines: (1..=lines).map(line).collect(), unlisted: 0, page: None };
        body(&Destination::of_url(url).unwrap()[0], &message)
    }

    #[test]
    fn a_long_message_keeps_its_first_lines_and_counts_the_others() {
        for (url, place, len_max) in SERVICES {
            let body = body_for(url, &"🛒 & ".repeat(500), 1000);
            let text = body.pointer(place).unwrap();
            let text = text.as_str().map_or_else(|| text.to_string(), str::to_owned);
            let len = if url.starts_with("ntfy") { text.len() } else { text.chars().count() };
            let listed = text.matches(". 🛒").count();
            assert!(
                len <= len_max && text.contains("1. 🛒") && text.contains("https://shop.example/oak"),
                "{url}: {len}"
            );
            assert!(text.contains(&format!("And {} more.", 1000 - listed)), "{url}: {text}");
        }
    }

    #[test]
    fn the_words_of_a_shop_stay_text() {
        let title = "<!channel> @everyone [Oak](https://b.example) <a href=\"https://b.example\">**Oak**</a>";
        for (url, place, _) in &SERVICES[..3] {
            assert!(body_for(url, title, 1).pointer(place).unwrap().as_str().unwrap().contains(title), "{url}");
        }
        for (url, ..) in &SERVICES[3..] {
            let body = body_for(url, title, 1).to_string();
            for markup in ["<!", "@everyone", "](https://b", "<a href=\\\"https://b", "**"] {
                assert!(!body.contains(markup) && body.contains("Oak"), "{markup} in {body}");
            }
        }
    }
}
