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
    definition::{DefinitionView, Kind},
    records::Page as Rows,
};
use symphony_routes::access::{has_proof, session::Session};
use symphony_store::{DatabaseError, Store};

use super::site_card::{Place, card};
use crate::{
    WebState,
    api::definitions::with_tag,
    definitions::Defined,
    ui::{
        forms::actions::{self, Done},
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        widgets::{
            list,
            overview::{MANY_SITES, Overviews},
            time, value,
        },
    },
};

/// Sites on a page.
const PAGE_LEN: u32 = 50;

/// Most tags that are offered.
const TAGS_MAX: usize = 100;

#[derive(Deserialize)]
pub(crate) struct SitesQuery {
    tag: Option<String>,
    /// Number of the sites on earlier pages; with a tag, the name of the last of them.
    cursor: Option<String>,
}

/// `GET /app/sites`.
pub(crate) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Extension(overviews): Extension<Overviews>,
    headers: HeaderMap,
    Query(query): Query<SitesQuery>,
    Query(done): Query<Done>,
) -> Page {
    let csrf = Session::from_headers(&web.bearer, &headers).map(|session| session.csrf_field());
    let database = web.database.for_reader(has_proof(&web.bearer, &headers));
    match tokio::join!(frames.read(Section::Sites), Box::pin(content(&web, &database, &overviews, query, csrf, &done)))
    {
        (frame, Ok(content)) => Page::ok(layout::page(&frame, "Sites", &content)),
        (frame, Err(error)) => Page::database_error(&frame, &error),
    }
}

async fn content(
    web: &WebState,
    database: &Store,
    overviews: &Overviews,
    query: SitesQuery,
    csrf: Option<Markup>,
    done: &Done,
) -> Result<Markup, DatabaseError> {
    let tag = list::filled(query.tag);
    let cursor = list::filled(query.cursor);
    let defined = web.definitions.current().await?;
    let Rows { rows: mut sites, next } = match &tag {
        Some(tag) => with_tag(web, tag, cursor.as_deref(), Some(PAGE_LEN)).await?,
        None => worst(database, overviews, &defined, cursor.as_deref()).await?,
    };
    web.scheduler.add_progress(&mut sites).await;
    let is_paged = cursor.is_some() || next.is_some();
    let filter = Vec::from_iter(tag.as_deref().map(|tag| ("tag", tag)));
    let place = if csrf.is_some() { Place::Choice } else { Place::List };
    let now_ms = time::now_ms();
    let cards = html! { ul.sites { @for site in &sites { (card(site, place, now_ms)) } } };
    Ok(html! {
        div.heading {
            h1 { "Sites" }
            @if is_paged && tag.is_none() { p.muted { "the worst first" } }
            div.toolbar {
                a.button.quiet href=(super::new_site::PATH) { "Add a site with selectors" }
                (list::add_button(web.application.navigation()))
            }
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
                Some(csrf) => (actions::list_form(csrf, &list::url("/app/sites", filter.clone()), Kind::Site, &cards)),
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
    database: &Store,
    overviews: &Overviews,
    defined: &Defined,
    cursor: Option<&str>,
) -> Result<Rows<DefinitionView>, DatabaseError> {
    let skipped = cursor.map_or(Ok(0), str::parse::<u32>);
    let skipped = skipped.map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))?;
    let with_items = match defined.sites().nth(MANY_SITES) {
        Some(_) => overviews.cached(database),
        None => Some(overviews.latest(database).await?),
    };
    // Find the names that have items, but belong to no defined site, not even as a former name. Most sites have their name as
    // their id, so only the rest need a set for the lookup.
    let renamed: HashSet<_> = defined.sites().filter(|site| site.id != site.name).map(|site| &site.name).collect();
    let is_other = |name: &&String| {
        defined.site(name).is_none_or(|site| site.name != **name)
            && !renamed.contains(name)
            && defined.present_name(name) == *name
    };
    let others: Vec<_> = with_items.iter().flat_map(|it| &it.sites).filter(is_other).map(String::as_str).collect();
    let mut rows = database.worst_sites(&others, time::now_ms(), (skipped, PAGE_LEN + 1)).await?;
    let next = rows.get(PAGE_LEN as usize).map(|_| skipped.saturating_add(PAGE_LEN).to_string());
    rows.truncate(PAGE_LEN as usize);
    Ok(Rows { rows, next })
}
