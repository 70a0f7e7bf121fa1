//! Formats a message for a Gotify server.

use std::time::Duration;

use serde_json::json;

use super::content::{Body, Content};

/// Least time between messages.
pub(super) const PAUSE: Duration = Duration::from_secs(1);

/// The header with the token of an application.
pub(crate) const TOKEN_HEADER: &str = "x-gotify-key";

pub(super) fn body(content: &Content<'_>) -> Body {
    let notification = content.link().map_or(json!({}), |url| json!({"click": {"url": url}}));
    let extras = json!({"client::display": {"contentType": "text/plain"}, "client::notification": notification});
    let json = json!({"title": content.title, "message": content.plain(true), "extras": extras});
    Body { json, fits: true }
}
