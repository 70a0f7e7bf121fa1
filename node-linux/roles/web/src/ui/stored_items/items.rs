//! The page `/app/items`, a list of items with search, filters and sorting.

use std::sync::Arc;

use axum::{
    Extension,
    extract::{Query, State},
    http::HeaderMap,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::Value;
use symphony_model::{
    item::{
        Item,
        kind::{CROSSED_OUT_PRICE, ItemKind},
        label,
    },
    listing::{ItemSelection, ItemSort, ListedItem},
    records::Page as Rows,
    stock::{self, Stock},
};
use symphony_routes::access::session::Session;

use super::record_table;
use crate::{
    WebState,
    application::{Labels, Navigation},
    definitions::Defined,
    ui::{
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        widgets::{
            fields, list, money,
            overview::{Overview, Overviews},
            time, value,
        },
    },
};

/// Most fields shown below a title.
const FACTS_MAX: usize = 3;

/// The parameters of an [`ItemsQuery`].
pub const PARAMETERS: [&str; 7] = ["search", "site", "field", "value", "gone", "sort", "cursor"];

/// Query of the URL. Unknown parameters are ignored, because links from other sites may add some.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct ItemsQuery {
    search: Option<String>,
    site: Option<String>,
    field: Option<String>,
    value: Option<String>,
    /// Whether gone items are shown.
    gone: bool,
    sort: ItemSort,
    cursor: Option<String>,
}

/// `GET /app/items`.
pub async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Extension(overviews): Extension<Overviews>,
    headers: HeaderMap,
    Query(query): Query<ItemsQuery>,
) -> Response {
    let frame = frames.read(Section::Items).await;
    let ItemsQuery { search, site, field, value, gone, sort, cursor } = query;
    let selection = ItemSelection { search, site, field, value, hide_gone: !gone, sort }.without_blanks();
    let cursor = list::filled(cursor);
    let items = web.database.items(&selection, cursor.as_deref(), None);
    match tokio::try_join!(items, overviews.latest(&web.database), web.application.labels(&web.database, None)) {
        Ok((mut page, overview, labels)) => {
            let navigation = web.application.navigation();
            if let Some(Navigation { add, .. }) = navigation.filter(|_| page.rows.is_empty() && overview.items == 0)
                && is_new_user(&web, &headers).await
            {
                return Redirect::to(add.path).into_response();
            }

            web.application.hide_stale(&web.database, &mut page.rows).await;
            page.rows.iter_mut().for_each(|row| labels.apply_to_site(&mut row.stored.item.site));
            Page::ok(layout::page(
                &frame,
                "Items",
                &render(&selection, cursor.is_none(), &page, &overview, &labels, frame.has_prices, navigation),
            ))
            .into_response()
        }
        Err(error) => Page::database_error(&frame, &error).into_response(),
    }
}

/// Returns whether the user is logged in, and nothing is tracked yet.
async fn is_new_user(web: &WebState, headers: &HeaderMap) -> bool {
    let is_empty = |defined: Arc<Defined>| defined.sites().next().is_none() && defined.feeds.active().next().is_none();
    Session::from_headers(&web.bearer, headers).is_some() && web.definitions.current().await.is_ok_and(is_empty)
}

/// Returns the selection of the page without a query.
pub fn present() -> ItemSelection {
    ItemSelection { hide_gone: true, ..ItemSelection::default() }
}

/// Returns the URL of the first page of a selection.
pub(crate) fn url(selection: &ItemSelection) -> String {
    list::url(path(selection), parameters(selection))
}

/// Returns the path of a selection. Without a parameter, `/app/` may be the application's start page.
fn path(selection: &ItemSelection) -> &'static str {
    if parameters(selection).is_empty() { "/app/items" } else { "/app/" }
}

/// Returns the URL of the page of an item.
pub fn item_url(id: &str) -> String {
    // Forms encode a space as `+`, which stands for itself in a path.
    format!(
        "/app/items/{}",
        url::form_urlencoded::byte_serialize(id.as_bytes()).collect::<String>().replace('+', "%20")
    )
}

/// Returns what people call an item.
pub fn title(item: &Item) -> &str {
    label(&item.title, &item.url, &item.id)
}

/// Returns the price, with a mark if it is guessed; nothing for an item without one.
pub fn marked_price(item: &Item) -> Markup {
    html! {
        @if let Some((_, price)) = item.price() { (value::prominent(&price.to_string())) }
        @if has_guessed_price(item) { " " (fields::guessed()) }
    }
}

/// Returns the parameters of the page, whose default differs from that of the API.
fn parameters(selection: &ItemSelection) -> Vec<(&str, &str)> {
    let others = selection.parameters().filter(|(name, _)| *name != "hide_gone");
    others.chain((!selection.hide_gone).then_some(("gone", "true"))).collect()
}

fn render(
    selection: &ItemSelection,
    is_first: bool,
    page: &Rows<ListedItem>,
    overview: &Overview,
    labels: &Labels,
    has_prices: bool,
    navigation: Option<&Navigation>,
) -> Markup {
    let source = selection.site.as_ref().or(overview.sites.first().filter(|_| overview.sites.len() == 1));
    html! {
        div.heading {
            h1 { "Items" }
            p.muted { (value::count(overview.items)) " stored, including any that are gone" }
            (list::add_button(navigation))
        }
        (search_form(selection, &labels.other_sites(&overview.sites), has_prices))
        (chips(selection))
        @if page.rows.is_empty() && page.next.is_none() {
            (nothing(selection, is_first, overview))
        } @else {
            div.remarks { p { (left_out(selection.sort)) } (list::exports("items", &selection.parameters().collect::<Vec<_>>())) }
            @if page.rows.is_empty() {
                div.notice {
                    h2 { "Nothing matches so far" }
                    p { "Only a part of the list was searched. The next page continues the search." }
                }
            } @else if source.is_some() && record_table::suits(&page.rows) {
                (record_table::stored(&page.rows, time::now_ms()))
            } @else {
                (table(&page.rows, overview.sites.len() > 1, time::now_ms()))
            }
            (list::pages(path(selection), &parameters(selection), is_first, page.next.as_deref()))
            @if let Some(source) = source { (list::history_export("site", source)) }
        }
    }
}

fn search_form(selection: &ItemSelection, sites: &[String], has_prices: bool) -> Markup {
    let is_offered =
        |sort: &ItemSort| has_prices || matches!(sort, ItemSort::Latest | ItemSort::Title) || *sort == selection.sort;
    html! {
        form.search role="search" action="/app/" method="get" {
            div.field.grows {
                label for="search" { "Search" }
                input #search type="search" name="search" value=[selection.search.as_deref()]
                    placeholder="Words in a title or a field" autocomplete="off" maxlength="200";
            }
            (list::site_field(sites, selection.site.as_ref()))
            div.field {
                label for="sort" { "Sort by" }
                select #sort name="sort" {
                    @for sort in ItemSort::ALL.into_iter().filter(is_offered) {
                        option value=(sort.name()) selected[sort == selection.sort] { (sort_label(sort)) }
                    }
                }
            }
            label.check { input type="checkbox" name="gone" value="true" checked[!selection.hide_gone]; "Show gone items" }
            @if let Some(field) = &selection.field { input type="hidden" name="field" value=(field); }
            @if let Some(value) = &selection.value { input type="hidden" name="value" value=(value); }
            button type="submit" { "Show" }
        }
    }
}

fn sort_label(sort: ItemSort) -> &'static str {
    match sort {
        ItemSort::Latest => "Latest change",
        ItemSort::Title => "Title",
        ItemSort::PriceAsc => "Lowest price",
        ItemSort::PriceDesc => "Highest price",
        ItemSort::ChangeAsc => "Largest fall",
        ItemSort::ChangeDesc => "Largest rise",
    }
}

/// Tells which items have no place in an order.
fn left_out(sort: ItemSort) -> &'static str {
    match sort {
        ItemSort::Latest | ItemSort::Title => "",
        ItemSort::PriceAsc | ItemSort::PriceDesc => {
            "This order lists items with a price, one currency after the other."
        }
        ItemSort::ChangeAsc | ItemSort::ChangeDesc => "This order lists items whose price has changed.",
    }
}

fn chips(selection: &ItemSelection) -> Markup {
    let without = |change: fn(&mut ItemSelection)| {
        let mut other = selection.clone();
        change(&mut other);
        url(&other)
    };
    let mut chips = Vec::new();
    if let Some(search) = &selection.search {
        chips.push((format!("“{search}”"), without(|other| other.search = None)));
    }
    if let Some(site) = &selection.site {
        chips.push((format!("Site: {site}"), without(|other| other.site = None)));
    }
    if let Some(field) = &selection.field {
        let value = selection.value.as_deref();
        let value = fields::words(field, value).or(value).unwrap_or("any");
        chips.push((
            format!("{}: {value}", fields::label(field)),
            without(|other| (other.field, other.value) = (None, None)),
        ));
    }
    list::chips(&chips)
}

fn nothing(selection: &ItemSelection, is_first: bool, overview: &Overview) -> Markup {
    html! {
        div.notice {
            @if !is_first {
                h2 { "No more items" }
                p { a.button href=(url(selection)) { "First page" } }
            } @else if overview.items > 0 || *selection != present() {
                h2 { "Nothing matches" }
                @if selection.search.is_some() { p { "An item matches if its title and fields contain all words." } }
                p { (left_out(selection.sort)) }
                @if selection.hide_gone {
                    p { a href=(url(&ItemSelection { hide_gone: false, ..selection.clone() })) { "Show gone items, too" } }
                }
                @if *selection != present() { p { a.button href="/app/items" { "All items" } } }
            } @else {
                h2 { "No items yet" }
                p { "Items appear here after the scraper has found them and the leader has stored them." }
            }
        }
    }
}

pub(crate) fn table(rows: &[ListedItem], shows_site: bool, now_ms: i64) -> Markup {
    let shows_price = rows.iter().any(|row| row.stored.item.price().is_some());
    let shows_change = rows.iter().any(|row| row.old_price.is_some());
    let shows_stock = rows.iter().any(|row| money::shown_stock(row).is_some());
    let shows_state = shows_stock || rows.iter().any(|row| row.gone_at_ms.is_some());
    html! {
        table.items {
            thead {
                tr {
                    th scope="col" { "Item" }
                    @if shows_price { th.number scope="col" { "Price" } }
                    @if shows_change { th.shift scope="col" { "Change" } }
                    @if shows_state { th.state scope="col" { @if shows_stock { "Availability" } @else { "State" } } }
                    @if shows_site { th.site scope="col" { "Site" } }
                    th.moment scope="col" { "Updated" }
                }
            }
            tbody {
                @for row in rows {
                    @let item = &row.stored.item;
                    tr.gone[row.gone_at_ms.is_some()] {
                        td.title { a href=(item_url(&item.id)) { (title(item)) } (facts(item)) }
                        @if shows_price { td.number { (marked_price(item)) } }
                        @if shows_change { td.shift { (money::change(row)) } }
                        @if shows_state { td.state { (money::availability(row)) } }
                        @if shows_site { td.site { (item.site) } }
                        td.moment { (time::ago(row.stored.stored_at_ms, now_ms)) }
                    }
                }
            }
        }
        @if rows.iter().any(|row| has_guessed_price(&row.stored.item)) { (fields::legend()) }
    }
}

/// Returns a few short fields, which distinguish items with the same title. Those with a column are left out,
/// and a long text is shown only if there is nothing else.
fn facts(item: &Item) -> Markup {
    let price_name = item.price().map(|(name, _)| name);
    let is_offer = ItemKind::from_item(item).is_offer();
    let has_column = |name, field: &Value| {
        Some(name) == price_name
            || name == CROSSED_OUT_PRICE
            || field.as_str() == Some(&item.title)
            || (is_offer && stock::FIELDS.contains(&name) && Stock::from_value(field).is_some())
    };
    let (long, mut facts): (Vec<_>, Vec<_>) = fields::in_order(item)
        .into_iter()
        .filter(|(name, field)| !has_column(name, field))
        .filter_map(|(name, field)| Some((fields::label(name), value::short(field)?)))
        .partition(|(_, text)| text.ends_with('…'));
    if facts.is_empty() {
        facts.extend(long.into_iter().take(1));
    }
    facts.truncate(FACTS_MAX);
    html! {
        @if !facts.is_empty() {
            ul.facts {
                @for (name, text) in &facts { li { span.name { (name) } " " (text) } }
            }
        }
    }
}

fn has_guessed_price(item: &Item) -> bool {
    item.price().is_some_and(|(name, _)| fields::is_guessed(item, name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_price_is_the_field_of_that_name_or_the_only_one_that_is_money() {
        let price = |fields: Value| {
            let item =
                json!({"id": "1", "site": "s", "url": "u", "title": "Lamp", "fields": fields, "scraped_at_ms": 0});
            marked_price(&serde_json::from_value(item).unwrap()).into_string()
        };
        let money = |amount: &str| json!({"amount": amount, "currency": "EUR"});
        assert_eq!(price(json!({"old_price": money("18.50"), "price": money("13.85")})), "€13.85");
        assert_eq!(price(json!({"name": "Lamp", "price": "on request", "rent": money("2.00")})), "€2.00");
        assert_eq!(price(json!({"name": "Lamp"})), "");
    }
}
