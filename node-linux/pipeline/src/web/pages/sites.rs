//! The page `/app/sites`: the last and the next run of each site, and its problems with their remedies.

use std::collections::HashSet;

use axum::{
    Extension,
    extract::{Query, State},
};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_model::{
    change::{ChangeKind, ChangeQuery},
    listing::ItemSelection,
    run::{Condition, RunResult},
    steering::definition::{self, DefinitionView},
};
use symphony_store::DatabaseError;

use super::{
    Page, changes, items,
    layout::{self, Frames, Section},
    list,
    overview::{MANY_SITES, Overviews},
    time, value,
};
use crate::web::WebState;

/// Sites on a page.
const PAGE_LEN: u32 = 50;

#[derive(Deserialize)]
pub(super) struct SitesQuery {
    /// Number of the sites on earlier pages.
    cursor: Option<String>,
}

/// `GET /app/sites`.
pub(super) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Extension(overviews): Extension<Overviews>,
    Query(query): Query<SitesQuery>,
) -> Page {
    match tokio::join!(frames.read(Section::Sites), Box::pin(content(&web, &overviews, query))) {
        (frame, Ok(content)) => Page::ok(layout::page(&frame, "Sites", &content)),
        (frame, Err(error)) => Page::database_error(&frame, &error),
    }
}

async fn content(web: &WebState, overviews: &Overviews, query: SitesQuery) -> Result<Markup, DatabaseError> {
    let skipped = list::filled(query.cursor).map_or(Ok(0), |cursor| cursor.parse::<u32>());
    let skipped = skipped.map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))?;
    let defined = web.definitions.current().await?;
    let with_items = match defined.sites().nth(MANY_SITES) {
        Some(_) => overviews.at_hand(&web.database),
        None => Some(overviews.latest(&web.database).await?),
    };
    // Most sites have their name as their id.
    let renamed: HashSet<_> = defined.sites().filter(|site| site.id != site.name).map(|site| &site.name).collect();
    let is_other = |name: &&String| {
        defined.site(name).is_none_or(|site| site.name != **name)
            && !renamed.contains(name)
            && defined.present_name(name) == *name
    };
    let others: Vec<_> = with_items.iter().flat_map(|it| &it.sites).filter(is_other).map(String::as_str).collect();
    let now_ms = time::now_ms();
    let mut sites = web.database.worst_sites(&others, now_ms, (skipped, PAGE_LEN + 1)).await?;
    let next = sites.get(PAGE_LEN as usize).map(|_| skipped.saturating_add(PAGE_LEN).to_string());
    sites.truncate(PAGE_LEN as usize);
    let is_paged = skipped > 0 || next.is_some();
    Ok(html! {
        div.heading {
            h1 { "Sites" }
            @if is_paged { p.muted { "the worst first" } }
            @if !sites.is_empty() { (list::exports("sites", &[])) }
        }
        @if sites.is_empty() && !is_paged {
            div.notice {
                h2 { "No sites yet" }
                p { (value::prose("Add one with `symphony site add URL`, or in `scraper.sites`.")) }
            }
        } @else {
            ul.sites { @for site in &sites { (card(site, now_ms)) } }
        }
        @if is_paged { (list::pages("/app/sites", &[], skipped == 0, next.as_deref())) }
    })
}

fn is_paused(site: &DefinitionView) -> bool {
    site.state == definition::State::Paused
}

fn is_overdue(site: &DefinitionView, now_ms: i64) -> bool {
    let overdue_at_ms = Condition::overdue_at_ms(site.running_since_ms, site.last_run.as_ref());
    !is_paused(site) && overdue_at_ms.is_some_and(|at_ms| now_ms > at_ms)
}

fn card(site: &DefinitionView, now_ms: i64) -> Markup {
    let overdue = if is_overdue(site, now_ms) { Condition::Overdue } else { Condition::Unknown };
    let is_defined = site.state != definition::State::Undefined;
    let (tone, word) = match Condition::after(site.last_run.as_ref()).max(overdue) {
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
            header { h2 { (site.name) } span.badge { (word) } }
            @match (&site.last_run, site.running_since_ms) {
                (Some(run), _) => (last_run(site, run, now_ms)),
                (None, Some(since_ms)) => p.muted { "Its first run began " (time::ago(since_ms, now_ms)) "." },
                (None, None) if is_paused(site) => p.muted { "It has not run yet." },
                (None, None) if is_defined => p.muted { "It waits for its first run." },
                (None, None) => p.muted { "It has items, but no scraper has reported a run." },
            }
            @if is_overdue(site, now_ms) {
                p.finding {
                    @if site.running_since_ms.is_some() { "The run has not ended." } @else { "The next run has not begun." }
                    " Check the scraper and the queue on the page "
                    a href="/app/pipeline" { "Pipeline" } ". "
                    (value::prose("If nobody reads the site any more, retire its items with `symphony site remove`."))
                }
            }
            footer {
                a href=(items::url(&ItemSelection { site: name(), ..items::present() })) { "Items of " (site.name) }
                a href=(changes::url(&ChangeQuery { site: name(), ..ChangeQuery::default() })) { "Changes of " (site.name) }
            }
        }
    }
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
