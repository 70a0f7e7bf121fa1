//! The page `/app/changes`: the largest falls of prices, and all changes with their old and new values.

use axum::{
    Extension,
    extract::{Query, State},
};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::Value;
use symphony_model::{
    change::{Change, ChangeKind, ChangeQuery, ChangedValues, ValueChange},
    item::{Money, kind::CROSSED_OUT_PRICE},
    listing::ListedItem,
    records::Page as Rows,
    text::shorten,
};
use symphony_store::DatabaseError;

use super::items;
use crate::{
    WebState,
    ui::{
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        widgets::{fields, list, money, overview::Overviews, time, value},
    },
};

const PATH: &str = "/app/changes";

/// Items in each list of falls.
const FALLS_MAX: u16 = 5;

/// The periods of the falls, with their hours.
const PERIODS: [(&str, u16); 2] = [("day", 24), ("week", 7 * 24)];

/// Most fields of one change that are shown.
const DIFFERENCES_MAX: usize = 6;

/// Characters before the first difference that are shown of a long text.
const CONTEXT_LEN: usize = 20;

/// Query of the URL. Unknown parameters are ignored, because links from other sites may add some.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ChangesQuery {
    site: Option<String>,
    kind: Option<String>,
    item: Option<String>,
    cursor: Option<String>,
}

/// `GET /app/changes`.
pub(crate) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Extension(overviews): Extension<Overviews>,
    Query(query): Query<ChangesQuery>,
) -> Page {
    let frame = frames.read(Section::Changes).await;
    match content(&web, &overviews, query).await {
        Ok(content) => Page::ok(layout::page(&frame, "Changes", &content)),
        Err(error) => Page::database_error(&frame, &error),
    }
}

/// Returns the URL of the first page of a query.
pub(crate) fn url(query: &ChangeQuery) -> String {
    list::url(PATH, parameters(query))
}

/// Returns a table of changes. The page of one item passes false for both `shows_item` and `shows_site`.
pub(crate) fn table(changes: &[Change], shows_item: bool, shows_site: bool, now_ms: i64) -> Markup {
    let shows_price = changes.iter().any(|change| change.values.price.is_some());
    html! {
        table.items.changes {
            thead {
                tr {
                    th scope="col" { @if shows_item { "Item" } @else { "Values" } }
                    @if shows_price { th.number scope="col" { "Price" } }
                    th.state scope="col" { "Kind" }
                    @if shows_site { th.site scope="col" { "Site" } }
                    th.moment scope="col" { "Seen" }
                }
            }
            tbody {
                @for Change { kind, item_id, site, at_ms, values, .. } in changes {
                    tr {
                        td.title {
                            @if shows_item { a href=(items::item_url(item_id)) { (symphony_model::item::label(&values.title, &values.url, item_id)) } }
                            @if *kind != ChangeKind::New { (differences(values)) }
                            @if let Some(note) = reading_note(*kind, values) { ul.facts { li.muted { (note) } } }
                            @if values.late { ul.facts { li.muted { "Added later" } } }
                        }
                        @if shows_price {
                            td.number {
                                @match (values.prices(), &values.price) {
                                    (Some((old, new)), _) => (money::from_to(old, new)),
                                    (None, Some(price)) => span.same { (price) },
                                    (None, None) => {}
                                }
                            }
                        }
                        @let (class, word) = if values.correction { ("plain", "Correction") } else { badge_style(*kind) };
                        td.state { span.badge.(class) { (word) } }
                        @if shows_site { td.site { (site) } }
                        td.moment { (time::ago(*at_ms, now_ms)) }
                    }
                }
            }
        }
    }
}

async fn content(web: &WebState, overviews: &Overviews, query: ChangesQuery) -> Result<Markup, DatabaseError> {
    let database = &web.database;
    let [site, kind, item, cursor] = [query.site, query.kind, query.item, query.cursor].map(list::filled);
    let unknown = |kind| DatabaseError::Invalid(format!("{kind:?} is no kind of change"));
    let kind = kind.map(|kind| ChangeKind::from_name(&kind).ok_or_else(|| unknown(kind))).transpose()?;
    let query = ChangeQuery { site, kind, item, cursor, ..ChangeQuery::default() };
    let now_ms = time::now_ms();
    let (mut page, overview) = tokio::try_join!(database.history(&query), overviews.latest(database))?;
    let mut falls = Vec::new();
    if query.cursor.is_none() && query.item.is_none() && matches!(query.kind, None | Some(ChangeKind::Changed)) {
        for (period, hours) in PERIODS {
            falls.push((period, database.largest_falls(query.site.as_deref(), now_ms, hours, FALLS_MAX).await?));
        }
    }
    let labels = web.application.labels(database, None).await?;
    labels.apply_to_changes(&mut page.rows);
    falls.iter_mut().flat_map(|(_, rows)| rows).for_each(|row| labels.apply_to_item(&mut row.stored.item));

    let shows_site = overview.sites.len() > 1;
    Ok(html! {
        div.heading { h1 { "Changes" } p.muted { "The latest first" } }
        (form(&query, &labels.other_sites(&overview.sites)))
        (chips(&query, &page))
        @if falls.iter().any(|(_, rows)| !rows.is_empty()) {
            div.falls { @for (period, rows) in &falls { (largest_falls(period, rows, shows_site)) } }
        }
        @if page.rows.is_empty() && page.next.is_none() {
            (nothing(&query))
        } @else {
            div.remarks { p {} (list::exports("changes", &parameters(&query))) }
            (table(&page.rows, true, shows_site, now_ms))
            (list::pages(PATH, &parameters(&query), query.cursor.is_none(), page.next.as_deref()))
        }
    })
}

fn parameters(query: &ChangeQuery) -> Vec<(&str, &str)> {
    let all =
        [("site", query.site.as_deref()), ("kind", query.kind.map(ChangeKind::name)), ("item", query.item.as_deref())];
    all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

fn form(query: &ChangeQuery, sites: &[String]) -> Markup {
    html! {
        form.search action=(PATH) method="get" aria-label="Filter" {
            (list::site_field(sites, query.site.as_ref()))
            div.field {
                label for="kind" { "Kind" }
                select #kind name="kind" {
                    option value="" { "All kinds" }
                    @for kind in ChangeKind::ALL {
                        option value=(kind.name()) selected[query.kind == Some(kind)] { (badge_style(kind).1) }
                    }
                }
            }
            @if let Some(item) = &query.item { input type="hidden" name="item" value=(item); }
            button type="submit" { "Show" }
        }
    }
}

fn chips(query: &ChangeQuery, page: &Rows<Change>) -> Markup {
    let chip = query.item.as_deref().map(|id| {
        let title = page
            .rows
            .first()
            .map_or(id, |change| symphony_model::item::label(&change.values.title, &change.values.url, id));
        (format!("Item: {title}"), url(&ChangeQuery { item: None, ..query.clone() }))
    });
    list::chips(chip.as_slice())
}

fn largest_falls(period: &str, rows: &[ListedItem], shows_site: bool) -> Markup {
    html! {
        section.card id=(period) {
            h2 { "Largest falls of the " (period) }
            @if rows.is_empty() { p.muted { "No price has fallen." } }
            ol {
                @for row in rows {
                    @let item = &row.stored.item;
                    li {
                        span {
                            a href=(items::item_url(&item.id)) { (items::title(item)) }
                            @if shows_site { " " span.muted { (item.site) } }
                        }
                        @if let (Some(old), Some((_, new))) = (&row.old_price, item.price()) {
                            span.figure { (money::from_to(old, &new)) }
                        }
                    }
                }
            }
        }
    }
}

fn nothing(query: &ChangeQuery) -> Markup {
    html! {
        div.notice {
            @if *query == ChangeQuery::default() {
                h2 { "No changes yet" }
                p { "Each item appears here when it is new, has changed, is gone or is back." }
            } @else {
                h2 { @if query.cursor.is_some() { "No more changes" } @else { "No such changes" } }
                p { a.button href=(PATH) { "All changes" } }
            }
        }
    }
}

/// Returns the class and the word for a kind.
fn badge_style(kind: ChangeKind) -> (&'static str, &'static str) {
    match kind {
        ChangeKind::New => ("good", "New"),
        ChangeKind::Changed => ("plain", "Changed"),
        ChangeKind::Gone => ("bad", "Gone"),
        ChangeKind::Back => ("good", "Back"),
    }
}

/// Returns what an upgrade has to do with a change.
fn reading_note(kind: ChangeKind, values: &ChangedValues) -> Option<&'static str> {
    if values.reading_changed {
        return Some("The reading has changed with an upgrade");
    }
    values.correction.then_some(match kind {
        ChangeKind::New | ChangeKind::Back => "Recognised since an upgrade",
        ChangeKind::Changed => "Read differently since an upgrade or a new setting",
        ChangeKind::Gone => "No longer an item since an upgrade",
    })
}

/// Returns the old and new values, apart from those in the column of the price.
fn differences(values: &ChangedValues) -> Markup {
    let mut lines = Vec::new();
    for (label, old, new) in [("Title", &values.old_title, &values.title), ("Address", &values.old_url, &values.url)] {
        lines.extend(old.as_ref().map(|old| (label.to_owned(), excerpts(old, new))));
    }
    let money = |value: Option<&Value>| value.and_then(Money::of);
    for (name, ValueChange { old, new }) in values.differences() {
        let is_price = money(old) == values.old_price && money(new) == values.price;
        if values.prices().is_none() || !(is_price || name == CROSSED_OUT_PRICE) {
            let text = |value: Option<&Value>| match value {
                Some(value) => fields::words(&name, value.as_str()).map_or_else(|| value::text(value), str::to_owned),
                None => String::new(),
            };
            lines.push((fields::label(&name), excerpts(&text(old), &text(new))));
        }
    }
    let side = |text: &str| html! { @if text.is_empty() { i { "none" } } @else { (text) } };
    html! {
        @if !lines.is_empty() {
            ul.facts.differences {
                @for (label, [old, new]) in lines.iter().take(DIFFERENCES_MAX) {
                    li { span.name { (label) ": " (side(old)) " → " } (side(new)) }
                }
                @if lines.len() > DIFFERENCES_MAX { li.muted { "and " (lines.len() - DIFFERENCES_MAX) " more in the export" } }
            }
        }
    }
}

/// Shortens two texts so that their first difference stays visible.
fn excerpts(old: &str, new: &str) -> [String; 2] {
    let same = old.chars().zip(new.chars()).take_while(|(old, new)| old == new).count();
    let skipped = if same > 3 * CONTEXT_LEN { same - CONTEXT_LEN } else { 0 };
    let start = if skipped > 0 { "…" } else { "" };
    [old, new].map(|text| {
        shorten(&start.chars().chain(text.chars().skip(skipped)).collect::<String>(), value::SHORT_CHARS_MAX)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_difference_of_two_long_texts_is_visible() {
        let start = "ä".repeat(500);
        let [old, new] = excerpts(&format!("{start} oak"), &format!("{start} pine"));
        assert!(old.starts_with('…') && old.ends_with("ä oak") && new.ends_with("ä pine"), "{old} {new}");
        assert_eq!(excerpts("oak", "oaks"), ["oak", "oaks"]);
    }
}
