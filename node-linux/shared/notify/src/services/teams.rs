//! Formats a message as an Adaptive Card, for a workflow of Microsoft Teams.

use std::time::Duration;

use serde_json::{Value, json};

use super::content::{Body, Content, Line, host};

/// Least time between messages. A workflow posts 25 times in 300 s.
pub(super) const PAUSE: Duration = Duration::from_secs(12);

/// Largest request, in bytes.
const SIZE_MAX: usize = 24_000;

pub(super) fn body(content: &Content<'_>) -> Body {
    Body::limited(card(content), SIZE_MAX)
}

/// Unlike a `TextBlock` of an Adaptive Card, a `TextRun` has no Markdown.
fn card(content: &Content<'_>) -> Value {
    let block = |inlines: Vec<Value>| json!({"type": "RichTextBlock", "inlines": inlines});
    let line = |Line { text, url }: &Line| {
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
