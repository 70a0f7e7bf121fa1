//! The page `/app/items/{id}`, one item with its charts, its alerts, its fields and its history.

use std::time::Duration;

use axum::{
    Extension,
    extract::{Path, Query, State},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use futures_util::future::{BoxFuture, OptionFuture};
use maud::{Markup, html};
use serde_json::Value;
use symphony_model::{
    change::ChangeQuery,
    change::step::AmountStep,
    item::{
        Item, Money,
        kind::{ItemKind, PRICE},
    },
    listing::{ItemSelection, ListedItem},
};
use symphony_store::DatabaseError;
use tokio::{sync::Semaphore, time::timeout};

use super::{
    amount_history, changes,
    chart::{Chart, ChartView, OtherLines, Subject},
    item_trace, items,
    numbers::Numbers,
};
use crate::{
    WebState,
    ui::{
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        tracking::erase,
        widgets::{fields, list, money, time, value},
    },
};

/// Changes that the page shows.
const CHANGES_SHOWN: Option<u32> = Some(5);
/// Longest value with a link to other items that have it, in bytes.
const SHARED_SIZE_MAX: usize = 60;
/// Traces that are read at once. A trace searches the content of files, which must not occupy the connections of
/// writes.
static TRACES: Semaphore = Semaphore::const_new(1);
/// Longest wait for other traces. After that, the page has no steps.
const TRACE_WAIT_MAX: Duration = Duration::from_secs(2);

/// The last time at which an item is known to have had its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ChartEnd {
    label: &'static str,
    at_ms: i64,
}

impl ChartEnd {
    fn seen(at_ms: i64) -> Self {
        Self { label: "Last seen", at_ms }
    }

    /// Returns the end after a run that has not found the item. Runs before that may have seen it long after its last change.
    fn after_failure(changed_at_ms: i64, last_good_at_ms: Option<i64>) -> Self {
        match last_good_at_ms {
            Some(at_ms) => Self::seen(at_ms.max(changed_at_ms)),
            None => Self { label: "Last changed", at_ms: changed_at_ms },
        }
    }
}

/// An item whose page is asked for.
pub struct ItemPage {
    /// The item.
    pub row: ListedItem,
    /// Whether the item has or had an amount of money or a stock.
    pub is_offer: bool,
    /// The history of that amount.
    steps: Vec<AmountStep>,
}

/// What an application adds to the page of an item.
#[derive(Default)]
pub struct Additions<'a> {
    /// The sections between the charts and the fields.
    pub sections: Markup,
    /// Further lines in the chart of the item's amount.
    pub other_lines: OtherLines,
    /// Reads when a run has last found the item. It is awaited only if the latest run has not.
    pub last_good_at_ms: Option<LastGood<'a>>,
}

/// See [`Additions::last_good_at_ms`].
pub type LastGood<'a> = BoxFuture<'a, Result<Option<i64>, DatabaseError>>;

/// The title and the content of a page.
pub struct Content {
    title: String,
    main: Markup,
}

/// `GET /app/items/{id}`, without an application.
pub(crate) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Path(id): Path<String>,
    Query(view): Query<ChartView>,
    headers: HeaderMap,
) -> Response {
    let content = async {
        let Some(page) = ItemPage::read(&web, &id).await? else { return Ok(None) };
        let sections = html! { section #alerts { h2 { "Alerts" } (new_rule(&page.row.stored.item)) } };
        render(&web, page, &view, Additions { sections, ..Additions::default() }).await.map(Some)
    };
    respond(&frames, &headers, StatusCode::OK, Box::pin(content).await).await
}

/// Returns a page with this `status`. `content` is none if there is no such item.
pub async fn respond(
    frames: &Frames,
    headers: &HeaderMap,
    status: StatusCode,
    content: Result<Option<Content>, DatabaseError>,
) -> Response {
    let frame = frames.read(Section::Items).await;
    let page = match content {
        Ok(Some(Content { title, main })) => Page { status, ..Page::ok(layout::page(&frame, &title, &main)) },
        Ok(None) => Page::error(&frame, StatusCode::NOT_FOUND, "Item not found", "It may be stored under another id."),
        Err(error) => Page::database_error(&frame, &error),
    };
    let mut response = page.into_response();
    // After a login, the page shows mail addresses.
    if headers.contains_key(header::COOKIE) {
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    }
    response
}

impl ItemPage {
    /// Reads an item with the history of its amount; none if there is no such item.
    pub async fn read(web: &WebState, id: &str) -> Result<Option<Self>, DatabaseError> {
        let Some(row) = web.database.item(id).await? else { return Ok(None) };
        let is_offer = is_or_was_offer(web, &row.stored.item).await?;
        let steps = if is_offer { amount_history::history(&web.database, &row).await? } else { Vec::new() };
        Ok(Some(Self { row, is_offer, steps }))
    }

    /// Returns the latest amount. The item may show none at present.
    pub fn latest_amount(&self) -> Option<&Money> {
        amount_history::latest(&self.steps)
    }
}

/// Returns the button that begins a rule for the site of an item.
pub fn new_rule(item: &Item) -> Markup {
    html! {
        p { "A rule can tell you when a field changes, or when a number crosses a limit." }
        p.action { a.button href=(list::url("/app/rule", [("site", item.site.as_str())])) { "New rule" } }
    }
}

/// Returns the content of an item's page.
pub async fn render(
    web: &WebState,
    ItemPage { row, is_offer, steps }: ItemPage,
    view: &ChartView,
    Additions { sections, other_lines: others, last_good_at_ms }: Additions<'_>,
) -> Result<Content, DatabaseError> {
    let item = &row.stored.item;
    let id = item.id.as_str();
    let numbers = Numbers::read(&web.database, &row, is_offer, view.field.as_deref()).await?;
    let end = chart_end(web, &row, last_good_at_ms).await?;
    let end_ms = end.map(|end| end.at_ms);
    let now_ms = time::now_ms();
    let labels = web.application.labels(&web.database, Some(&[&item.site])).await?;
    let source = labels.name(&item.site).unwrap_or(&item.site);

    let page = &items::item_url(id);
    let chart = Chart {
        subject: Subject::Price,
        source,
        steps: &steps,
        others: &others,
        target: None,
        usual: None,
        page,
        view,
        // The other sources may have later prices.
        end_ms: end_ms.filter(|_| others.lines.is_empty()),
    };
    let changes = latest_changes(web, item).await?;
    let origin = origin(web, &row).await?;

    let title = items::title(item);
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/items" { "Items" } " / " (site_link(&item.site, source)) }
        article.item {
            div.heading {
                h1 { (title) }
                @if let Some((name, _)) = item.price() {
                    p.price { @if name != PRICE { small { (fields::label(name)) } " " } (items::marked_price(item)) }
                }
            }
            div.offer { p { (value::source(&item.url)) } p { (money::change(&row)) " " (money::availability(&row)) } }
            @if let Some(at_ms) = row.gone_at_ms {
                p.banner.bad { "This item is gone since " (time::full(at_ms)) ". These are its last values." }
            }
            @if let Some(end) = end { p.muted { (end.label) " " (time::ago(end.at_ms, now_ms)) "." } }
            (fields::doubts(item))
            (chart.render(now_ms))
            (numbers.render(id, view, end_ms, now_ms))
            (sections)
            (field_list(item))
            (changes)
            (origin)
        }
    };
    Ok(Content { title: title.to_owned(), main })
}

/// Returns where the charts of an item end; none if they reach up to now.
async fn chart_end(
    web: &WebState,
    row: &ListedItem,
    last_good_at_ms: Option<LastGood<'_>>,
) -> Result<Option<ChartEnd>, DatabaseError> {
    // The lines of a gone item end by themselves.
    if row.gone_at_ms.is_some() {
        return Ok(None);
    }
    let item = &row.stored.item;
    let defined = web.definitions.current().await?;
    // A list of changes says nothing about the rows that it lacks.
    if defined.feeds.has_changes_only(&item.site) {
        return Ok(Some(ChartEnd::seen(item.scraped_at_ms)));
    }

    let last_run = web.database.site_runs(&item.site).await?.and_then(|runs| runs.result);
    let Some(last_run) = last_run else { return Ok(Some(ChartEnd::seen(item.scraped_at_ms))) };
    if !last_run.confirms(&item.id) {
        let last_good_at_ms = OptionFuture::from(last_good_at_ms).await.transpose()?.flatten();
        return Ok(Some(ChartEnd::after_failure(item.scraped_at_ms, last_good_at_ms)));
    }

    // A link that gives the same file again confirms its list without a run.
    let has_link = defined.feeds.has_active_link(&item.site);
    if has_link && web.database.failing_links().await?.iter().all(|link| link.feed != item.site) {
        return Ok(None);
    }
    Ok(Some(ChartEnd::seen(last_run.finished_at_ms.max(item.scraped_at_ms))))
}

/// Returns whether an item is an offer, or has lost its price. Its latest change has the last price.
async fn is_or_was_offer(web: &WebState, item: &Item) -> Result<bool, DatabaseError> {
    match ItemKind::from_item(item) {
        ItemKind::Record => {
            let query = ChangeQuery { item: Some(item.id.clone()), limit: Some(1), ..ChangeQuery::default() };
            let latest = web.database.latest_changes(&query).await?.rows;
            Ok(latest.iter().any(|change| change.values.old_price.is_some()))
        }
        kind => Ok(kind.is_offer()),
    }
}

/// Returns the section with the fields of an item.
pub fn field_list(item: &Item) -> Markup {
    let mut shown = fields::in_order(item);
    // The heading shows the title, but not its source.
    shown.retain(|(name, field)| field.as_str() != Some(&item.title) || item.source(name).is_some());
    html! {
        section.fields aria-labelledby="fields" {
            h2 #fields { "Fields" }
            @if shown.is_empty() {
                p.muted { "The title is the only field." }
            } @else {
                dl {
                    @for (name, field) in &shown {
                        dt { (fields::label(name)) }
                        dd { (field_value(name, field)) (similar(name, field)) (fields::source(item, name)) }
                    }
                }
                @if shown.iter().any(|(name, _)| fields::is_guessed(item, name)) { (fields::legend()) }
            }
        }
    }
}

/// Returns the section with the latest changes of an item.
pub async fn latest_changes(web: &WebState, item: &Item) -> Result<Markup, DatabaseError> {
    let id = item.id.as_str();
    let query = ChangeQuery { item: Some(id.to_owned()), limit: CHANGES_SHOWN, ..ChangeQuery::default() };
    let mut latest = web.database.history(&query).await?;
    if ItemKind::from_item(item) == ItemKind::SeveralAmounts {
        // Releases up to 0.2.3 have recorded one of the amounts as the price.
        for change in &mut latest.rows {
            change.values.price = None;
            change.values.old_price = None;
        }
    }
    Ok(html! {
        @if !latest.rows.is_empty() {
            section aria-labelledby="changes" {
                h2 #changes { "Changes" }
                (changes::table(&latest.rows, false, false, time::now_ms()))
                div.remarks {
                    p { @if latest.next.is_some() { a href=(changes::url(&query)) { "All changes of this item" } } }
                    (list::exports("changes", &[("item", id)]))
                }
                (list::history_export("item", id))
            }
        }
    })
}

/// Returns the section with the id of an item, and its way through the pipeline.
pub async fn origin(web: &WebState, row: &ListedItem) -> Result<Markup, DatabaseError> {
    let row = &row.stored;
    let item = &row.item;
    let trace = match timeout(TRACE_WAIT_MAX, TRACES.acquire()).await {
        Ok(_permit) => web.database.trace(&item.id).await?,
        Err(_) => None,
    };
    let last_run_ms =
        web.database.site_runs(&item.site).await?.and_then(|runs| runs.result).map(|run| run.finished_at_ms);
    let now_ms = time::now_ms();

    Ok(html! {
        section aria-labelledby="history" {
            h2 #history { "History" }
            @match &trace {
                Some(trace) => (item_trace::steps(trace, now_ms)),
                None => p.muted { "The database is busy. Reload the page to see all steps." },
            }
            dl {
                dt { "First stored" }
                dd { (time::full(row.first_stored_at_ms)) }
                dt { "Last changed" }
                dd { (time::full(row.stored_at_ms)) " (" (time::ago(row.stored_at_ms, now_ms)) ")" }
                dt { "Revision" }
                dd { (value::count(row.revision)) ", under term " (row.term) }
                dt { "These values were found" }
                dd { (time::full(item.scraped_at_ms)) }
                @if let Some(at_ms) = last_run_ms { dt { "Last run of its site" } dd { (time::full(at_ms)) } }
                dt { "Identity" }
                dd { code { (item.id) } }
            }
        }
        p {
            a href={ (items::item_url(&item.id)) "/json" } { "This item as JSON" }
            " · " a href=(erase::url("item", &item.id)) rel="nofollow" { "Erase this item…" }
        }
    })
}

fn field_value(name: &str, field: &Value) -> Markup {
    html! {
        div.value { @if let Some(words) = fields::words(name, field.as_str()) { (words) } @else { (value::full(field)) } }
    }
}

fn site_link(site: &str, label: &str) -> Markup {
    let query = ItemSelection { site: Some(site.to_owned()), ..items::present() };
    html! { a href=(items::url(&query)) { (label) } }
}

/// Returns a link to all items with the same value, if that is a short text such as a category.
fn similar(name: &str, field: &Value) -> Markup {
    let Some(text) = field.as_str().filter(|text| text.len() <= SHARED_SIZE_MAX && value::short(field).is_some())
    else {
        return html! {};
    };
    let query = ItemSelection { field: Some(name.to_owned()), value: Some(text.to_owned()), ..items::present() };
    html! { " " a.similar href=(items::url(&query)) aria-label={ "Items with the same " (fields::label(name)) } { "see all" } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_check_does_not_pass_the_last_change_for_the_last_sighting() {
        assert_eq!(ChartEnd::after_failure(5, Some(90)), ChartEnd::seen(90));
        assert_eq!(ChartEnd::after_failure(5, None), ChartEnd { label: "Last changed", at_ms: 5 });
    }
}
