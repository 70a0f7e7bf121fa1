//! The card of a site: its condition, its last and next run, and the problems that the run has found.

use maud::{Markup, html};
use symphony_model::{
    change::{ChangeKind, ChangeQuery},
    definition::{self, DefinitionView, Kind, SiteTable},
    health::Condition,
    lease::RunProgress,
    listing::ItemSelection,
    run::RunResult,
};
use symphony_notify::{encoded, many};

use crate::{
    ui::lists::feeds,
    ui::{
        forms::actions,
        stored_items::{changes, items},
        widgets::{list, time, value},
    },
};

/// Where the card of a site stands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    List,
    /// In the list of a user who is logged in.
    Choice,
    /// On the page of the site.
    Alone,
}

/// Returns the URL of the page of a site.
pub fn url(name: &str) -> String {
    format!("/app/sites/{}", encoded(name))
}

pub(crate) fn card(site: &DefinitionView, place: Place, now_ms: i64) -> Markup {
    let is_defined = site.state != definition::State::Undefined;
    let (tone, word) = match site.condition() {
        _ if is_paused(site) => ("plain", "paused"),
        Condition::Unknown if site.running_since_ms.is_some() => ("plain", "first run"),
        Condition::Unknown if is_defined => ("plain", "no run yet"),
        Condition::Unknown => ("plain", "unknown"),
        Condition::Works => ("good", "works"),
        Condition::Incomplete => ("wait", "incomplete"),
        Condition::Overdue => ("wait", "overdue"),
        Condition::Broken => ("bad", "broken"),
    };
    let name = || Some(site.name.clone());
    html! {
        li.card.(tone) {
            header {
                @match place {
                    Place::List => h2 { (site.name) },
                    Place::Choice => h2 {
                        (actions::checkbox(site))
                        a href=(if site.kind == Kind::Feed { feeds::url(&site.name) } else { url(&site.name) }) { (site.name) }
                    },
                    Place::Alone => h2 { "Runs" },
                }
                span.badge { (word) }
            }
            @if let Some(RunProgress { pages_visited, pages_waiting, items_seen }) = site.progress {
                p.finding {
                    progress value=(pages_visited) max=((pages_visited + pages_waiting).max(1)) aria-label="Progress of the run" {}
                    " " (value::count(pages_visited)) " of " (many(pages_visited + pages_waiting, "known page")) ", " (many(items_seen, "item"))
                }
            }
            @match (&site.last_run, site.running_since_ms) {
                (Some(run), _) => (last_run(site, run, now_ms)),
                (None, Some(since_ms)) => p.muted { "Its first run began " (time::ago(since_ms, now_ms)) "." },
                (None, None) if is_paused(site) => p.muted { "It has not run yet." },
                (None, None) if is_defined => p.muted { "It waits for its first run." },
                (None, None) => p.muted { "It has items, but no scraper has reported a run." },
            }
            @if is_overdue(site) {
                p.finding {
                    @if site.running_since_ms.is_some() { "The run has not ended." } @else { "The next run has not begun." }
                    " Check the scraper and the queue on the page "
                    a href="/app/pipeline" { "Pipeline" } ". "
                    (value::prose("If nobody reads the site any more, remove it to retire its items."))
                }
            }
            footer {
                a href=(items::url(&ItemSelection { site: name(), ..items::present() })) aria-label={ "Items of " (site.name) } { "Items" }
                a href=(changes::url(&ChangeQuery { site: name(), ..ChangeQuery::default() })) aria-label={ "Changes of " (site.name) } { "Changes" }
                @if place != Place::List { a href=(super::erase::url("site", &site.name)) aria-label={ "Erase " (site.name) } { "Erase…" } }
                @for tag in SiteTable::from(&site.settings).tags.unwrap_or_default() {
                    a.badge.plain href=(list::url("/app/sites", [("tag", tag.as_str())])) { (tag) }
                }
            }
        }
    }
}

fn is_paused(site: &DefinitionView) -> bool {
    site.state == definition::State::Paused
}

fn is_overdue(site: &DefinitionView) -> bool {
    !is_paused(site) && site.condition() == Condition::Overdue
}

fn last_run(site: &DefinitionView, run: &RunResult, now_ms: i64) -> Markup {
    let changes = [
        (run.items_new, ChangeKind::New),
        (run.items_changed, ChangeKind::Changed),
        (run.items_gone, ChangeKind::Gone),
    ];
    let changes: Vec<_> = changes.into_iter().filter(|(count, _)| *count > 0).collect();
    html! {
        dl.figures {
            div { dt { "Last run" } dd { (time::ago(run.finished_at_ms, now_ms)) } }
            div {
                dt { "Next run" }
                dd {
                    @match (site.running_since_ms, run.next_at_ms) {
                        _ if is_paused(site) => "when it is resumed",
                        (Some(since_ms), _) => { "began " (time::ago(since_ms, now_ms)) }
                        (None, Some(at_ms)) if at_ms < now_ms && site.condition() >= Condition::Overdue => { "due " (time::ago(at_ms, now_ms)) }
                        (None, Some(at_ms)) => (time::ahead(at_ms, now_ms)),
                        (None, None) => "not planned",
                    }
                }
            }
            div { dt { "Items seen" } dd { (value::count(run.items_seen)) } }
            div {
                dt { "Changes in the last run" }
                dd {
                    @if changes.is_empty() { "none" }
                    @for (index, (count, kind)) in changes.into_iter().enumerate() {
                        @let query = ChangeQuery { site: Some(site.name.clone()), kind: Some(kind), ..ChangeQuery::default() };
                        @if index > 0 { ", " }
                        a href=(changes::url(&query)) { (value::count(count)) " " (kind.name()) }
                    }
                }
            }
            div { dt { "Failed pages" } dd { (value::count(run.errors)) } }
        }
        @for finding in &run.findings { p.finding.alarm[finding.broken] { (value::prose(&value::capitalized(&finding.text))) } }
    }
}
