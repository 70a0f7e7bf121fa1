//! Formats a message for an Apprise server, which passes it on to other services.

use std::time::Duration;

use serde_json::json;

use super::content::{Body, Content};

/// Least time between messages. The service behind the server may be ntfy, Matrix or Pushover.
pub(super) const PAUSE: Duration = Duration::from_secs(5);

/// Longest text, in UTF-16 code units.
const TEXT_LEN_MAX: usize = 1800;

pub(super) fn body(content: &Content<'_>) -> Body {
    let text = content.plain(true);
    let json = json!({"title": content.title, "body": text, "type": "info", "format": "text"});
    Body { json, fits: text.encode_utf16().count() <= TEXT_LEN_MAX }
}
