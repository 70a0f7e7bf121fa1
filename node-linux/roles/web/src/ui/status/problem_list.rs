//! The sections of the Problems page that have a cause and a remedy for each entry.

use maud::{Markup, html};
use symphony_model::feed::ListState;
use symphony_routes::access::session::Session;

use crate::{
    problems::{ProblemDetail, ProblemEntry, ProblemKind},
    ui::lists::rows,
    ui::widgets::{time, value},
};

/// Most entries of a section.
const SHOWN_MAX: usize = 100;

/// Returns a section for each kind of problem. Details and buttons need a session.
pub(super) fn sections(entries: &[ProblemEntry], session: Option<&Session<'_>>) -> Markup {
    html! {
        @for of_kind in entries.chunk_by(|one, other| one.kind == other.kind) {
            (section(of_kind, session).unwrap_or_default())
        }
    }
}

fn section(entries: &[ProblemEntry], session: Option<&Session<'_>>) -> Option<Markup> {
    let (id, heading) = match entries.first()?.kind {
        ProblemKind::Damage => ("damage", "Damage"),
        ProblemKind::Fault => ("faults", "Members and servers"),
        ProblemKind::Notices => ("notices", "Alerts that do not arrive"),
        ProblemKind::Managed => ("products", "Products"),
        ProblemKind::Site => ("sites", "Shops"),
        ProblemKind::Link => ("links", "Links of price lists"),
        ProblemKind::List => ("lists", "Price lists"),
        ProblemKind::Rule => ("rules", "Rules"),
        ProblemKind::Dead => ("causes", "Dead letters by cause"),
    };
    // Of the dead entries, only the dead letters with a known cause have a time. The page lists the others one by one,
    // further down.
    let is_listed = |entry: &&ProblemEntry| entry.kind != ProblemKind::Dead || entry.since_ms.is_some();
    let mut shown: Vec<_> = entries.iter().filter(is_listed).take(SHOWN_MAX).collect();
    if shown.is_empty() {
        return None;
    }

    let can_share_row = |entry: &ProblemEntry| entry.detail.is_none() && entry.since_ms.is_none();
    // `None` sorts first, so the entries with a row of their own keep their order. The others follow, with equal causes
    // together.
    shown.sort_by_key(|entry| can_share_row(entry).then_some(&entry.cause));
    let groups =
        shown.chunk_by(|one, other| can_share_row(one) && one.cause == other.cause && one.remedy == other.remedy);

    Some(html! {
        section.part.problems id=(id) {
            h2 { (heading) }
            ul.card.entries {
                @for group in groups { (row(group, session)) }
                @if entries.len() > SHOWN_MAX { li.muted { "And " (value::count((entries.len() - SHOWN_MAX) as u64)) " more." } }
            }
        }
    })
}

/// Returns entries with the same cause and remedy, such as the products of a shop that blocks.
fn row(group: &[&ProblemEntry], session: Option<&Session<'_>>) -> Markup {
    let Some(first) = group.first() else { return html! {} };
    let detail = first.detail.as_ref().zip(session);
    html! {
        li {
            div {
                @for entry in group { a href=(entry.page) { (entry.title) } }
                p.alarm { (value::prose(&value::capitalized(&first.cause))) }
                @if let Some((ProblemDetail::MailServerError(error) | ProblemDetail::Error(error), _)) = detail {
                    p.muted { (value::capitalized(error)) }
                }
                @if let Some((ProblemDetail::List { evidence, .. }, _)) = detail { (rows::evidence(evidence)) }
                p { (value::prose(&first.remedy)) }
                @if let Some(since_ms) = first.since_ms { p.muted { "Since " (time::full(since_ms)) } }
            }
            @if let Some((ProblemDetail::LostReplicas, session)) = detail {
                form method="post" action="/app/problems/replicas" {
                    (session.csrf_field())
                    button.small aria-label={ "Forget: " (first.title) } { "Forget" }
                }
            }
            @if let Some((ProblemDetail::List { id, state, .. }, session)) = detail {
                @let (name, label) = if *state == ListState::Held { ("accept", "Accept") } else { ("retry", "Retry") };
                form method="post" action="/app/problems/lists" {
                    (session.csrf_field())
                    button.small name=(name) value=(id) aria-label={ (label) " " (first.title) } { (label) }
                    button.small name="dismiss" value=(id) aria-label={ "Dismiss " (first.title) } { "Dismiss" }
                }
            }
        }
    }
}
