//! Gives a message the form of its service, within the limits that the service documents.
//!
//! A link is shown as its URL, or has its host as its label. So the words of a shop never lead anywhere else.
//!
//! No library sends these messages. Each is one HTTP request, which must pass the same guards as a webhook.

mod apprise;
mod content;
mod discord;
pub(crate) mod gotify;
pub(crate) mod matrix;
mod ntfy;
mod pushover;
pub(crate) mod slack;
mod teams;
mod telegram;

use std::time::Duration;

use serde_json::Value;
use symphony_adapters::direction::is_mark;
use symphony_model::{
    alert::{Destination, Message, MessageLine, destination::Service},
    text::with_separators,
};

use self::content::{Body, Content, Line};
use crate::{escape, text::short_line};

/// Longest title and longest line, in characters. Slack takes a title of 150, and one line with its link fits everywhere.
const TITLE_LEN_MAX: usize = 140;
const LINE_LEN_MAX: usize = 400;

/// Most lines of a message. It is read on a phone.
const LINES_MAX: usize = 10;

/// Returns the least time between two messages to one destination.
pub fn pause(service: Service) -> Duration {
    match service {
        Service::Apprise => apprise::PAUSE,
        Service::Discord => discord::PAUSE,
        Service::Gotify => gotify::PAUSE,
        Service::Matrix => matrix::PAUSE,
        Service::Ntfy => ntfy::PAUSE,
        Service::Pushover => pushover::PAUSE,
        Service::Slack => slack::PAUSE,
        Service::Teams => teams::PAUSE,
        Service::Telegram => telegram::PAUSE,
    }
}

/// Returns the URL of the request.
pub(crate) fn url(destination: &Destination) -> String {
    if destination.service == Service::Discord {
        discord::url(&destination.endpoint)
    } else {
        destination.endpoint.clone()
    }
}

/// Returns the body of the request, with the destination's target and options.
pub(crate) fn body(destination: &Destination, message: &Message) -> Value {
    let mut body = longest_fitting(destination, message);
    if let Some(members) = body.as_object_mut() {
        let target = target_member(destination.service).zip(destination.target.as_deref());
        members.extend(target.map(|(name, target)| (name.to_owned(), target.into())));
        members.extend(destination.options.clone());
        members.retain(|name, value| !value.is_null() && name != Destination::NO_DISCOVERY);
    }
    body
}

/// Returns the body with as many lines as the service takes. A footer counts the others.
fn longest_fitting(destination: &Destination, message: &Message) -> Value {
    let title = safe_text(destination.service, &message.title, TITLE_LEN_MAX);
    let title = if title.is_empty() { "Symphony" } else { &title };
    let safe_line = |line: &MessageLine| Line {
        text: safe_text(destination.service, &line.text, LINE_LEN_MAX),
        url: line.url.as_deref().and_then(escape::url),
    };
    let mut lines: Vec<_> = message.lines.iter().take(LINES_MAX).map(safe_line).collect();

    loop {
        let unlisted = message.unlisted + (message.lines.len() - lines.len()) as u64;
        let footer = (unlisted > 0).then(|| Line {
            text: format!("And {} more.", with_separators(&unlisted.to_string())),
            url: message.page.as_deref().and_then(escape::url),
        });
        let body = format(destination, &Content { title, lines: &lines, footer });
        if body.fits || lines.pop().is_none() {
            return body.json;
        }
    }
}

/// Shortens a text, and escapes it if the service reads markup.
fn safe_text(service: Service, text: &str, len_max: usize) -> String {
    let line = short_line(&text.replace(is_mark, ""), len_max);
    if matches!(service, Service::Ntfy | Service::Gotify | Service::Pushover) { line } else { escape::text(&line) }
}

fn format(destination: &Destination, content: &Content<'_>) -> Body {
    match destination.service {
        Service::Apprise => apprise::body(content),
        Service::Discord => discord::body(content),
        Service::Gotify => gotify::body(content),
        Service::Matrix => matrix::body(content),
        Service::Ntfy => ntfy::body(content),
        Service::Pushover => pushover::body(content),
        Service::Slack => slack::body(destination, content),
        Service::Teams => teams::body(content),
        Service::Telegram => telegram::body(content),
    }
}

/// Returns the member of the request that names the topic, chat or user; none if the URL does.
fn target_member(service: Service) -> Option<&'static str> {
    match service {
        Service::Ntfy => Some("topic"),
        Service::Telegram => Some("chat_id"),
        Service::Slack => Some("channel"),
        Service::Pushover => Some("user"),
        Service::Discord | Service::Teams | Service::Gotify | Service::Matrix | Service::Apprise => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each with the place of its text, and that text's limit in characters.
    const SERVICES: [(&str, &str, usize); 9] = [
        ("ntfy://topic", "/message", 4095),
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
        body(&Destination::parse(url).unwrap()[0], &message)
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
    fn a_message_for_ntfy_may_fill_its_limits_but_not_reach_them() {
        let ntfy = &Destination::parse("ntfy://topic").unwrap()[0];
        let body_with = |lines| body(ntfy, &Message { title: "Oak".repeat(60), lines, unlisted: 0, page: None });

        let text_size = |padding: usize| {
            let url = |number| format!("https://shop.example/{}", "x".repeat((padding + number) / 10));
            let lines = (0..10).map(|number| MessageLine { text: "Oak".into(), url: Some(url(number)) });
            body_with(lines.collect())["message"].as_str().unwrap().len()
        };
        assert_eq!((3800..3900).map(text_size).max(), Some(4095));

        let quotes = (0..LINES_MAX).map(|_| MessageLine { text: "\"".repeat(LINE_LEN_MAX), url: None });
        assert!((7000..8192).contains(&body_with(quotes.collect()).to_string().len()));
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
