//! The page `/app/sites`: the last and the next run of each site, and its problems with their remedies.

use std::cmp::Reverse;

use axum::{Extension, extract::State};
use maud::{Markup, html};
use symphony_model::{
    change::{ChangeKind, ChangeQuery},
    listing::{ItemSelection, SiteState},
    run::RunResult,
};

use super::{
    Page, changes, items,
    layout::{self, Frames, Section},
    list, time, value,
};
use crate::web::WebState;

/// Time after which a run that has not begun is overdue. Clocks differ, and its message may wait in the queue.
const OVERDUE_AFTER_MS: i64 = 5 * 60_000;

/// Time after which a run that has not ended is overdue. A scraper that dies during a run reports no end.
const RUN_TIME_USUAL_MAX_MS: i64 = 24 * 3_600_000;

/// The state of a site, the worst last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Unknown,
    Works,
    Incomplete,
    Overdue,
    Broken,
}

/// `GET /app/sites`.
pub(super) async fn page(State(web): State<WebState>, Extension(frames): Extension<Frames>) -> Page {
    let frame = frames.read(Section::Sites).await;
    match web.database.site_states().await {
        Ok(sites) => Page::ok(layout::page(&frame, "Sites", &render(sites, time::now_ms()))),
        Err(error) => Page::database_error(&frame, &error),
    }
}

fn render(mut sites: Vec<SiteState>, now_ms: i64) -> Markup {
    sites.sort_by_key(|site| Reverse(condition(site, now_ms)));
    html! {
        div.heading { h1 { "Sites" } @if !sites.is_empty() { (list::exports("sites", &[])) } }
        @if sites.is_empty() {
            div.notice {
                h2 { "No sites yet" }
                p { (value::prose("A site of `scraper.sites` appears here when its first run begins.")) }
            }
        } @else {
            ul.sites { @for site in &sites { (card(site, now_ms)) } }
        }
    }
}

fn condition(site: &SiteState, now_ms: i64) -> Condition {
    match &site.last_run {
        Some(run) if run.is_broken() => Condition::Broken,
        _ if is_overdue(site, now_ms) => Condition::Overdue,
        None => Condition::Unknown,
        Some(run) if !run.complete || run.errors > 0 => Condition::Incomplete,
        Some(_) => Condition::Works,
    }
}

fn is_overdue(site: &SiteState, now_ms: i64) -> bool {
    match (site.running_since_ms, site.last_run.as_ref().and_then(|run| run.next_at_ms)) {
        (Some(since_ms), _) => now_ms.saturating_sub(since_ms) > RUN_TIME_USUAL_MAX_MS,
        (None, Some(next_at_ms)) => now_ms.saturating_sub(next_at_ms) > OVERDUE_AFTER_MS,
        (None, None) => false,
    }
}

fn card(site: &SiteState, now_ms: i64) -> Markup {
    let (tone, word) = match condition(site, now_ms) {
        Condition::Unknown if site.running_since_ms.is_some() => ("plain", "first run"),
        Condition::Unknown => ("plain", "unknown"),
        Condition::Works => ("good", "works"),
        Condition::Incomplete => ("wait", "incomplete"),
        Condition::Overdue => ("wait", "overdue"),
        Condition::Broken => ("bad", "broken"),
    };
    let name = || Some(site.name.clone());
    html! {
        li.card.(tone) {
            header { h2 { (site.name) } span.badge { (word) } }
            @match (&site.last_run, site.running_since_ms) {
                (Some(run), _) => (last_run(site, run, now_ms)),
                (None, Some(since_ms)) => p.muted { "Its first run began " (time::ago(since_ms, now_ms)) "." },
                (None, None) => p.muted { "It has items, but no scraper has reported a run." },
            }
            @if is_overdue(site, now_ms) {
                p.finding {
                    @if site.running_since_ms.is_some() { "The run has not ended." } @else { "The next run has not begun." }
                    " Check the scraper and the queue on the page "
                    a href="/app/pipeline" { "Pipeline" } ", unless the site was removed from the configuration."
                }
            }
            footer {
                a href=(items::url(&ItemSelection { site: name(), ..items::present() })) { "Items of " (site.name) }
                a href=(changes::url(&ChangeQuery { site: name(), ..ChangeQuery::default() })) { "Changes of " (site.name) }
            }
        }
    }
}

fn last_run(site: &SiteState, run: &RunResult, now_ms: i64) -> Markup {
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
                        (Some(since_ms), _) => { "began " (time::ago(since_ms, now_ms)) }
                        (None, Some(at_ms)) if is_overdue(site, now_ms) => { "due " (time::ago(at_ms, now_ms)) }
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
