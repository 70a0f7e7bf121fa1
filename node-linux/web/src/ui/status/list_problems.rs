//! The sections of the Problems page about price lists: URLs that fail, and lists that are held or refused.

use maud::{Markup, html};
use symphony_model::feed::ListState;
use symphony_notify::{describe_list_state, list_page};
use symphony_pipeline::access::session::Session;

use crate::{
    WebState,
    ui::widgets::{time, value},
};

/// Returns sections with the links and lists that need an operator. The buttons need a session.
pub(crate) async fn sections(web: &WebState, session: Option<&Session<'_>>) -> Markup {
    let (lists, links) = match tokio::try_join!(web.database.held_or_refused_lists(), web.database.failing_links()) {
        Ok(found) => found,
        Err(error) => return html! { p.banner.bad { "The price lists cannot be shown: " (error) } },
    };
    html! {
        @if !links.is_empty() {
            section.part #links {
                h2 { "Links of price lists" }
                div.card {
                    ul.entries {
                        @for link in &links {
                            li {
                                div {
                                    b { (link.feed) }
                                    p.alarm { "The list cannot be fetched: " (value::prose(&link.error)) "." }
                                    p.muted { "Next attempt: " (time::full(link.due_at_ms)) }
                                }
                            }
                        }
                    }
                }
            }
        }
        @if !lists.is_empty() {
            section.part #lists {
                h2 { "Price lists" }
                form.card method="post" action="/app/problems/lists" {
                    @if let Some(session) = session { (session.csrf_field()) }
                    ul.entries {
                        @for list in &lists {
                            li {
                                div {
                                    b { a href=(list_page(&list.sha256)) { (list.file_name()) } " (" (list.settings.name) ")" }
                                    p.alarm { (value::prose(&describe_list_state(list))) }
                                }
                                @if session.is_some() {
                                    @let (name, label) = if list.state == ListState::Held { ("accept", "Accept") } else { ("retry", "Retry") };
                                    button.small name=(name) value=(list.id) aria-label={ (label) " " (list.file_name()) } { (label) }
                                    button.small name="dismiss" value=(list.id) aria-label={ "Dismiss " (list.file_name()) } { "Dismiss" }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}
