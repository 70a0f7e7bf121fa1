//! The page `/app/`, a list of items with search and filters.

use axum::{
    Extension,
    extract::{Query, State},
};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::Value;
use symphony_model::records::{ItemQuery, Page as Rows, StoredItem};
use url::form_urlencoded::Serializer;

use super::{
    Page, fields,
    layout::{self, Frame, Section},
    overview::{Overview, Overviews},
    time, value,
};
use crate::web::{WebState, items::without_blanks};

/// Most fields shown below a title.
const FACTS_MAX: usize = 4;

/// Query of the URL. Unknown parameters are ignored, because links from other sites may add some.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ItemsQuery {
    search: Option<String>,
    site: Option<String>,
    field: Option<String>,
    value: Option<String>,
    cursor: Option<String>,
}

/// `GET /app/`.
pub(super) async fn page(
    State(web): State<WebState>,
    Extension(overviews): Extension<Overviews>,
    Query(query): Query<ItemsQuery>,
) -> Page {
    let frame = Frame::new(&web.leadership.current(), Section::Items);
    let ItemsQuery { search, site, field, value, cursor } = query;
    let query = without_blanks(ItemQuery { search, site, field, value, cursor, limit: None });
    match tokio::try_join!(web.database.items(&query), overviews.latest(&web.database)) {
        Ok((page, overview)) => {
            Page::ok(layout::page(&frame, "Items", &render(&query, &page, &overview, time::now_ms())))
        }
        Err(error) => Page::database_error(&frame, &error),
    }
}

fn render(query: &ItemQuery, page: &Rows<StoredItem>, overview: &Overview, now_ms: i64) -> Markup {
    html! {
        div.heading {
            h1 { "Items" }
            p.muted { (value::count(overview.items)) " stored" }
        }
        (search_form(query, &overview.sites))
        (chips(query))
        @let more = page.next.as_ref();
        @if !page.rows.is_empty() {
            (table(&page.rows, overview.sites.len() > 1, now_ms))
        } @else if more.is_none() {
            (nothing(query))
        } @else {
            div.notice {
                h2 { "Nothing matches so far" }
                p { "Only the latest items were searched. Older ones may match." }
            }
        }
        @if more.is_some() || !page.rows.is_empty() {
            nav.pages aria-label="Pages" {
                @if query.cursor.is_some() { a.button.quiet href=(url(query, None)) { "← First page" } }
                @if let Some(next) = more {
                    a.button rel="next" href=(url(query, Some(next))) { "Next page →" }
                } @else {
                    p.muted { "End of the list" }
                }
            }
        }
    }
}

fn search_form(query: &ItemQuery, sites: &[String]) -> Markup {
    html! {
        form.search role="search" action="/app/" method="get" {
            div.field.grows {
                label for="search" { "Search" }
                input #search type="search" name="search" value=[query.search.as_deref()]
                    placeholder="Words in a title or a field" autocomplete="off" maxlength="200";
            }
            @if sites.len() > 1 || query.site.is_some() {
                div.field {
                    label for="site" { "Site" }
                    select #site name="site" {
                        option value="" { "All sites" }
                        @for site in sites {
                            option value=(site) selected[query.site.as_ref() == Some(site)] { (site) }
                        }
                    }
                }
            }
            @if let (Some(field), Some(value)) = (&query.field, &query.value) {
                input type="hidden" name="field" value=(field);
                input type="hidden" name="value" value=(value);
            }
            button type="submit" { "Search" }
        }
    }
}

/// Returns the active filters, each with a link that removes it.
fn chips(query: &ItemQuery) -> Markup {
    let without = |change: fn(&mut ItemQuery)| {
        let mut other = query.clone();
        change(&mut other);
        url(&other, None)
    };
    let mut chips = Vec::new();
    if let Some(search) = &query.search {
        chips.push((format!("“{search}”"), without(|query| query.search = None)));
    }
    if let Some(site) = &query.site {
        chips.push((format!("Site: {site}"), without(|query| query.site = None)));
    }
    if let (Some(field), Some(value)) = (&query.field, &query.value) {
        let remove = without(|query| (query.field, query.value) = (None, None));
        let value = fields::words(field, Some(value)).unwrap_or(value);
        chips.push((format!("{}: {value}", fields::label(field)), remove));
    }
    html! {
        @if !chips.is_empty() {
            ul.chips aria-label="Filters" {
                @for (text, remove) in &chips {
                    li { a href=(remove) { span.text { (text) } span.lift aria-label="Remove" { "×" } } }
                }
            }
        }
    }
}

fn nothing(query: &ItemQuery) -> Markup {
    html! {
        div.notice {
            @if query.cursor.is_some() {
                h2 { "No more items" }
                p { a.button href=(url(query, None)) { "First page" } }
            } @else if *query != ItemQuery::default() {
                h2 { "Nothing matches" }
                p { "An item matches if its title and fields contain all words." }
                p { a.button href="/app/" { "All items" } }
            } @else {
                h2 { "No items yet" }
                p { "Items appear here after the scraper has found them and the leader has stored them." }
            }
        }
    }
}

fn table(rows: &[StoredItem], shows_site: bool, now_ms: i64) -> Markup {
    let shows_price = rows.iter().any(|row| price(row).is_some());
    html! {
        table.items {
            thead {
                tr {
                    th scope="col" { "Item" }
                    @if shows_price { th.number scope="col" { "Price" } }
                    @if shows_site { th scope="col" { "Site" } }
                    th.moment scope="col" { "Updated" }
                }
            }
            tbody {
                @for row in rows {
                    tr {
                        td.title {
                            a href={ "/app/items/" (path_segment(&row.item.id)) } { (title(row)) }
                            (facts(row))
                        }
                        @if shows_price { td.number { (marked_price(row)) } }
                        @if shows_site { td.site { (row.item.site) } }
                        td.moment { (time::ago(row.stored_at_ms, now_ms)) }
                    }
                }
            }
        }
        @if rows.iter().any(has_guessed_price) { (fields::legend()) }
    }
}

/// Returns a few short fields, which distinguish items with the same title.
fn facts(row: &StoredItem) -> Markup {
    let price_name = price(row).map(|(name, _)| name);
    let short =
        |name, field: &Value| fields::words(name, field.as_str()).map(str::to_owned).or_else(|| value::short(field));
    let facts: Vec<_> = fields::in_order(&row.item)
        .into_iter()
        .filter(|(name, field)| Some(*name) != price_name && field.as_str() != Some(&row.item.title))
        .filter_map(|(name, field)| Some((fields::label(name), short(name, field)?)))
        .take(FACTS_MAX)
        .collect();
    html! {
        @if !facts.is_empty() {
            ul.facts {
                @for (name, text) in &facts { li { span.name { (name) } " " (text) } }
            }
        }
    }
}

/// Returns the name of the field with the price, and the price as text.
pub(super) fn price(row: &StoredItem) -> Option<(&str, String)> {
    row.item.price().map(|(name, price)| (name, value::price(&price)))
}

/// Returns the price, with a mark if it is guessed; nothing for an item without one.
pub(super) fn marked_price(row: &StoredItem) -> Markup {
    html! {
        @if let Some((_, price)) = price(row) { (value::prominent(&price)) }
        @if has_guessed_price(row) { " " (fields::guessed()) }
    }
}

fn has_guessed_price(row: &StoredItem) -> bool {
    row.item.price().is_some_and(|(name, _)| fields::is_guessed(&row.item, name))
}

/// Returns the title, or the URL of an item without one.
pub(super) fn title(row: &StoredItem) -> &str {
    let title = row.item.title.trim();
    if title.is_empty() { &row.item.url } else { title }
}

/// Returns the URL of the page of `query` that starts at `cursor`.
pub(super) fn url(query: &ItemQuery, cursor: Option<&str>) -> String {
    let mut parameters = Serializer::new(String::new());
    for (name, value) in [
        ("search", query.search.as_deref()),
        ("site", query.site.as_deref()),
        ("field", query.field.as_deref()),
        ("value", query.value.as_deref()),
        ("cursor", cursor),
    ] {
        if let Some(value) = value {
            parameters.append_pair(name, value);
        }
    }
    let parameters = parameters.finish();
    if parameters.is_empty() { "/app/".to_owned() } else { format!("/app/?{parameters}") }
}

/// Encodes a text as one segment of a path.
pub(super) fn path_segment(text: &str) -> String {
    // Forms encode a space as `+`, which stands for itself in a path.
    url::form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_price_is_the_field_of_that_name_or_the_first_that_is_money() {
        let row = |fields: Value| -> StoredItem {
            serde_json::from_value(json!({
                "id": "1", "site": "shop", "url": "http://shop/1", "title": "Lamp", "fields": fields, "scraped_at_ms": 0,
                "first_stored_at_ms": 0, "stored_at_ms": 0, "term": 1, "revision": 1,
            }))
            .unwrap()
        };
        let money = |amount: &str| json!({"amount": amount, "currency": "EUR"});
        let both = row(json!({"old_price": money("18.50"), "price": money("13.85")}));
        assert_eq!(price(&both), Some(("price", "€13.85".to_owned())));
        let other = row(json!({"name": "Lamp", "price": "on request", "rent": money("2.00")}));
        assert_eq!(price(&other), Some(("rent", "€2.00".to_owned())));
        assert_eq!(price(&row(json!({"name": "Lamp"}))), None);
    }
}
