//! Formats a message for a webhook of Discord.

use std::time::Duration;

use serde_json::json;

use super::content::{Body, Content, Line, host};

/// Least time between messages. A channel takes 30 a minute.
pub(super) const PAUSE: Duration = Duration::from_secs(2);

/// Longest text, in UTF-16 code units.
const TEXT_LEN_MAX: usize = 4096;

/// Returns the URL of the request. Without a version, Discord serves version 6, whose pauses are in milliseconds.
pub(super) fn url(webhook: &str) -> String {
    webhook.replacen("/api/webhooks/", "/api/v10/webhooks/", 1)
}

pub(super) fn body(content: &Content<'_>) -> Body {
    let line = |Line { text, url }: &Line| match url {
        Some(url) => format!("{text} [{}]({url})", host(url)),
        None => text.clone(),
    };
    let description = content.all().map(line).collect::<Vec<_>>().join("\n");
    let embeds = [json!({"title": content.title, "description": description})];
    let json = json!({"embeds": embeds, "allowed_mentions": {"parse": []}});
    Body { json, fits: description.encode_utf16().count() <= TEXT_LEN_MAX }
}
