//! The page `/app/sites`: the last and the next run of each site, and its problems with their remedies.

use std::collections::{BTreeMap, HashSet};

use axum::{
    Extension,
    extract::{Query, State},
    http::HeaderMap,
};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_model::{
    change::{ChangeKind, ChangeQuery},
    listing::ItemSelection,
    records::Page as Rows,
    run::{Condition, RunResult},
    steering::{
        definition::{self, DefinitionView, Kind},
        work::RunProgress,
    },
};
use symphony_notify::many;
use symphony_pipeline::access::session::Session;
use symphony_store::DatabaseError;

use super::{
    Page,
    actions::{self, Done},
    changes, feeds, items,
    layout::{self, Frames, Section},
    list,
    overview::{MANY_SITES, Overviews},
    site, time, value,
};
use crate::{WebState, api::definitions::with_tag, definitions::Defined};

/// Sites on a page.
const PAGE_LEN: u32 = 50;

/// Most tags that are offered.
const TAGS_MAX: usize = 100;

#[derive(Deserialize)]
pub(super) struct SitesQuery {
    tag: Option<String>,
    /// Number of the sites on earlier pages; with a tag, the name of the last of them.
    cursor: Option<String>,
}

/// Where the card of a site stands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    List,
    /// In the list of a user who is logged in.
    Choice,
    /// On the page of the site.
    Alone,
}

/// `GET /app/sites`.
pub(super) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Extension(overviews): Extension<Overviews>,
    headers: HeaderMap,
    Query(query): Query<SitesQuery>,
    Query(done): Query<Done>,
) -> Page {
    let csrf = Session::of(&web.bearer, &headers).map(|session| session.csrf_field());
    match tokio::join!(frames.read(Section::Sites), Box::pin(content(&web, &overviews, query, csrf, &done))) {
        (frame, Ok(content)) => Page::ok(layout::page(&frame, "Sites", &content)),
        (frame, Err(error)) => Page::database_error(&frame, &error),
    }
}

async fn content(
    web: &WebState,
    overviews: &Overviews,
    query: SitesQuery,
    csrf: Option<Markup>,
    done: &Done,
) -> Result<Markup, DatabaseError> {
    let (tag, cursor, defined) =
        (list::filled(query.tag), list::filled(query.cursor), web.definitions.current().await?);
    let Rows { rows: mut sites, next } = match &tag {
        Some(tag) => with_tag(web, tag, cursor.as_deref(), Some(PAGE_LEN)).await?,
        None => worst(web, overviews, &defined, cursor.as_deref()).await?,
    };
    web.work.add_progress(&mut sites).await;
    let (is_paged, filter) =
        (cursor.is_some() || next.is_some(), Vec::from_iter(tag.as_deref().map(|tag| ("tag", tag))));
    let (place, now_ms) = (if csrf.is_some() { Place::Choice } else { Place::List }, time::now_ms());
    let cards = html! { ul.sites { @for site in &sites { (card(site, place, now_ms)) } } };
    Ok(html! {
        div.heading {
            h1 { "Sites" }
            @if is_paged && tag.is_none() { p.muted { "the worst first" } }
            a.button href="/app/add" { "Add a product" }
        }
        (done.notice())
        (tags(&defined, tag.as_deref()))
        @if sites.is_empty() && !is_paged {
            div.notice {
                h2 { @if tag.is_some() { "No site has this tag" } @else { "No sites yet" } }
                p { (value::prose("Add a product here, or use `symphony site add URL`.")) }
            }
        } @else {
            div.remarks {
                p { @if csrf.is_none() { a href="/app/login?next=/app/sites" { "Log in to check, pause, edit or remove sites" } } }
                (list::exports("sites", &[]))
            }
            @match &csrf {
                Some(csrf) => (actions::of_list(csrf, &list::url("/app/sites", filter.clone()), Kind::Site, &cards)),
                None => (cards),
            }
        }
        @if is_paged { (list::pages("/app/sites", &filter, cursor.is_none(), next.as_deref())) }
    })
}

/// Returns a link to each tag, with the number of its sites.
fn tags(defined: &Defined, chosen: Option<&str>) -> Markup {
    let mut counts = BTreeMap::new();
    for tag in defined.sites().flat_map(|site| &site.tags) {
        *counts.entry(tag.as_str()).or_insert(0) += 1;
    }
    html! {
        @if !counts.is_empty() || chosen.is_some() {
            ul.chips aria-label="Tags" {
                li { a href="/app/sites" aria-current=[chosen.is_none().then_some("true")] { "All" } }
                @for (tag, count) in counts.into_iter().take(TAGS_MAX) {
                    li {
                        a href=(list::url("/app/sites", [("tag", tag)])) aria-current=[(chosen == Some(tag)).then_some("true")] {
                            (tag) " " span.lift { (value::count(count)) }
                        }
                    }
                }
            }
        }
    }
}

/// Returns a page of all sites and feeds, the worst first.
async fn worst(
    web: &WebState,
    overviews: &Overviews,
    defined: &Defined,
    cursor: Option<&str>,
) -> Result<Rows<DefinitionView>, DatabaseError> {
    let skipped = cursor.map_or(Ok(0), str::parse::<u32>);
    let skipped = skipped.map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))?;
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
    let mut rows = web.database.worst_sites(&others, time::now_ms(), (skipped, PAGE_LEN + 1)).await?;
    let next = rows.get(PAGE_LEN as usize).map(|_| skipped.saturating_add(PAGE_LEN).to_string());
    rows.truncate(PAGE_LEN as usize);
    Ok(Rows { rows, next })
}

fn is_paused(site: &DefinitionView) -> bool {
    site.state == definition::State::Paused
}

fn is_overdue(site: &DefinitionView, now_ms: i64) -> bool {
    let overdue_at_ms = Condition::overdue_at_ms(site.running_since_ms, site.last_run.as_ref());
    !is_paused(site) && overdue_at_ms.is_some_and(|at_ms| now_ms > at_ms)
}

pub(super) fn card(site: &DefinitionView, place: Place, now_ms: i64) -> Markup {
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
            header {
                @match place {
                    Place::List => h2 { (site.name) },
                    Place::Choice => h2 {
                        (actions::checkbox(site))
                        a href=(if site.kind == Kind::Feed { feeds::url(&site.name) } else { site::url(&site.name) }) { (site.name) }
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
            @if is_overdue(site, now_ms) {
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
                @for tag in site.settings.get("tags").and_then(|tags| tags.as_array()).into_iter().flatten().filter_map(|tag| tag.as_str()) {
                    a.badge.plain href=(list::url("/app/sites", [("tag", tag)])) { (tag) }
                }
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
