//! The History section of an item's page: when its latest change passed each stage of the pipeline.

use maud::{Markup, html};
use symphony_model::records::Trace;

use crate::ui::widgets::time;

/// Returns the steps of the item's latest change, each with the time since the change was scraped.
pub(crate) fn steps(trace: &Trace, now_ms: i64) -> Markup {
    let Some(message) = trace.messages.iter().max_by_key(|message| message.scraped_at_ms) else { return html! {} };
    let file = trace.files.first();
    // A report has its own mail only with `mail.reports`.
    let mailed = file.and_then(|file| match file.mail.as_deref()? {
        "sent" => Some(("Mailed", file.mail_settled_at_ms, "not recorded")),
        "dead" => Some(("Mailed", None, "given up")),
        _ => Some(("Mailed", None, "not yet")),
    });
    let steps = [
        ("Scraped", message.scraped_at_ms, "not recorded"),
        ("Queued", message.queued_at_ms, "not recorded"),
        ("Delivered", message.delivered_at_ms, "not recorded"),
        ("Stored", Some(message.stored_at_ms), "not recorded"),
        ("Filed", file.map(|file| file.stored_at_ms), "not yet"),
    ];
    html! {
        ol.steps aria-label="Steps of the latest change" {
            @for (name, at_ms, missing) in steps.into_iter().chain(mailed) {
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
