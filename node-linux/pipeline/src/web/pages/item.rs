//! The page `/app/items/{id}`, one item with all its fields and its history.

use std::time::Duration;

use axum::{
    extract::{Path, State},
    http::StatusCode,
};
use maud::{Markup, html};
use serde_json::Value;
use symphony_model::records::{ItemQuery, StoredItem, Trace};
use tokio::{sync::Semaphore, time::timeout};

use super::{
    Page, chart, fields, history, items,
    layout::{self, Frame, Section},
    time, value,
};
use crate::web::WebState;

/// Longest value with a link to other items that have it, in bytes.
const SHARED_SIZE_MAX: usize = 60;
/// Traces that are read at once. A trace searches the content of files, which must not occupy the connections of
/// writes.
static TRACES: Semaphore = Semaphore::const_new(1);
/// Longest wait for other traces. After that, the page has no steps and no chart.
const TRACE_WAIT_MAX: Duration = Duration::from_secs(2);

/// `GET /app/items/{id}`.
pub(super) async fn page(State(web): State<WebState>, Path(id): Path<String>) -> Page {
    let frame = Frame::new(&web.leadership.current(), Section::Items);
    let trace = async {
        let Ok(_permit) = timeout(TRACE_WAIT_MAX, TRACES.acquire()).await else { return Ok(None) };
        web.database.trace(&id).await
    };
    match tokio::try_join!(web.database.item(&id), trace) {
        Ok((Some(item), trace)) => {
            Page::ok(layout::page(&frame, items::title(&item), &render(&item, trace.as_ref(), time::now_ms())))
        }
        Ok(_) => {
            let advice = "It may be stored under another id.";
            Page::error(&frame, StatusCode::NOT_FOUND, "Item not found", advice)
        }
        Err(error) => Page::database_error(&frame, &error),
    }
}

fn render(row: &StoredItem, trace: Option<&Trace>, now_ms: i64) -> Markup {
    let item = &row.item;
    let mut shown = fields::in_order(item);
    // The heading shows the title, but not its source.
    shown.retain(|(name, field)| field.as_str() != Some(&item.title) || item.source(name).is_some());
    html! {
        nav.path aria-label="Breadcrumb" { a href="/app/" { "Items" } " / " (site_link(&item.site)) }
        article.item {
            div.heading {
                h1 { (items::title(row)) }
                @if item.price().is_some() { p.price { (items::marked_price(row)) } }
            }
            p { (value::source(&item.url)) }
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
            @if let Some(trace) = trace { (chart::prices(&trace.messages, now_ms)) }
            section aria-labelledby="history" {
                h2 #history { "History" }
                @match trace {
                    Some(trace) => (history::steps(trace, now_ms)),
                    None => p.muted { "The database is busy. Reload the page to see all steps and prices." },
                }
                dl {
                    dt { "First stored" }
                    dd { (time::full(row.first_stored_at_ms)) }
                    dt { "Last changed" }
                    dd { (time::full(row.stored_at_ms)) " (" (time::ago(row.stored_at_ms, now_ms)) ")" }
                    dt { "Revision" }
                    dd { (value::count(row.revision)) ", under term " (row.term) }
                    dt { "Last scraped" }
                    dd { (time::full(item.scraped_at_ms)) }
                    dt { "Identity" }
                    dd { code { (item.id) } }
                }
            }
            p { a href={ "/app/items/" (items::path_segment(&item.id)) "/json" } { "This item as JSON" } }
        }
    }
}

fn field_value(name: &str, field: &Value) -> Markup {
    html! {
        div.value { @if let Some(words) = fields::words(name, field.as_str()) { (words) } @else { (value::full(field)) } }
    }
}

fn site_link(site: &str) -> Markup {
    let query = ItemQuery { site: Some(site.to_owned()), ..ItemQuery::default() };
    html! { a href=(items::url(&query, None)) { (site) } }
}

/// Returns a link to all items with the same value, if that is a short text such as a category.
fn similar(name: &str, field: &Value) -> Markup {
    let Some(text) = field.as_str().filter(|text| text.len() <= SHARED_SIZE_MAX && value::short(field).is_some())
    else {
        return html! {};
    };
    let query = ItemQuery { field: Some(name.to_owned()), value: Some(text.to_owned()), ..ItemQuery::default() };
    html! { " " a.similar href=(items::url(&query, None)) aria-label={ "Items with the same " (fields::label(name)) } { "see all" } }
}
