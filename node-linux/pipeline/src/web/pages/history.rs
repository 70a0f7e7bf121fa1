//! The way of an item through the pipeline.

use maud::{Markup, html};
use symphony_model::records::Trace;

use super::time;

/// Returns the steps of the item's latest change, each with the time since the change was scraped.
pub(super) fn steps(trace: &Trace, now_ms: i64) -> Markup {
    let Some(message) = trace.messages.iter().max_by_key(|message| message.scraped_at_ms) else { return html! {} };
    let file = trace.files.first();
    let (mailed_at_ms, not_mailed) = match file.map(|file| (file.mail.as_deref(), file.mail_settled_at_ms)) {
        Some((Some("sent"), at_ms)) => (at_ms, "not recorded"),
        Some((Some("dead"), _)) => (None, "given up"),
        Some((None, _)) => (None, "not recorded"),
        Some((Some(_), _)) | None => (None, "not yet"),
    };
    let steps = [
        ("Scraped", message.scraped_at_ms, "not recorded"),
        ("Queued", message.queued_at_ms, "not recorded"),
        ("Delivered", message.delivered_at_ms, "not recorded"),
        ("Stored", Some(message.stored_at_ms), "not recorded"),
        ("Filed", file.map(|file| file.stored_at_ms), "not yet"),
        ("Mailed", mailed_at_ms, not_mailed),
    ];
    html! {
        ol.steps aria-label="Steps of the latest change" {
            @for (name, at_ms, missing) in steps {
                li.done[at_ms.is_some()] {
                    b { (name) }
                    @if let Some(at_ms) = at_ms {
                        (time::clock(at_ms, now_ms))
                        @if let Some(start_ms) = message.scraped_at_ms.filter(|start_ms| *start_ms < at_ms) {
                            span.muted { "after " (time::between(start_ms, at_ms)) }
                        }
                    } @else {
                        span.muted { (missing) }
                    }
                }
            }
        }
    }
}
