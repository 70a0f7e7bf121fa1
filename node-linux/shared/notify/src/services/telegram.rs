//! Formats a message for a bot of Telegram.

use std::time::Duration;

use serde_json::json;

use super::content::{Body, Content};

/// Least time between messages. A group takes 20 a minute.
pub(super) const PAUSE: Duration = Duration::from_secs(3);

/// Longest text, in UTF-16 code units.
const TEXT_LEN_MAX: usize = 4096;

pub(super) fn body(content: &Content<'_>) -> Body {
    let text = content.html("\n");
    let json = json!({"text": text, "parse_mode": "HTML", "link_preview_options": {"is_disabled": true}});
    Body { json, fits: text.encode_utf16().count() <= TEXT_LEN_MAX }
}
