//! Formats a message for Pushover.

use std::time::Duration;

use serde_json::json;

use super::content::{Body, Content};

/// Least time between messages. Pushover asks for this pace.
pub(super) const PAUSE: Duration = Duration::from_secs(5);

/// Longest text, in characters.
const TEXT_LEN_MAX: usize = 1024;

pub(super) fn body(content: &Content<'_>) -> Body {
    // A single link needs no place in the text.
    let text = content.plain(content.all().count() > 1);
    let json = json!({"title": content.title, "message": text, "url": content.link()});
    Body { json, fits: text.chars().count() <= TEXT_LEN_MAX }
}
