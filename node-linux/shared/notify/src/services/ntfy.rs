//! Formats a message for a topic of ntfy.

use std::time::Duration;

use serde_json::json;

use super::content::{Body, Content};

/// Least time between messages. This is the server's default.
pub(super) const PAUSE: Duration = Duration::from_secs(5);

/// Largest text, in bytes. A larger one would become an attachment.
const TEXT_SIZE_MAX: usize = 4096;

pub(super) fn body(content: &Content<'_>) -> Body {
    let text = content.plain(true);
    let json = json!({"title": content.title, "message": text, "click": content.link()});
    Body { json, fits: text.len() <= TEXT_SIZE_MAX }
}
