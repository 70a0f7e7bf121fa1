//! The offers of all shops and suppliers for the product of an item, and the page that joins and parts items.

use std::ops::Deref;

use axum::{
    extract::{Path, Query},
    http::Method,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_adapters::http::Problem;
use symphony_model::{
    health::Staleness,
    item::Item,
    listing::{ItemSelection, ListedItem},
};
use symphony_notify::encoded;
use symphony_prices_model::sources::Sources;
use symphony_prices_store::Prices as _;
use symphony_routes::problem::read_failed;
use symphony_store::{DatabaseError, Store};
use symphony_web::ui::{
    forms::{
        form,
        operator::{Operator, Submitted},
    },
    frame::{layout::Section, response::Page},
    stored_items::items,
    widgets::{money, time},
};

use crate::api::comparison::MatchRequest;

/// Words of the title with which the search for the same product begins.
const WORDS_SEARCHED: usize = 2;

/// The query of the page that joins items.
#[derive(Deserialize)]
pub(crate) struct MatchQuery {
    search: Option<String>,
}

/// Some items, with the shops and suppliers that offer them.
pub(crate) struct SourcedItems {
    rows: Vec<ListedItem>,
    pub(crate) sources: Sources,
}

impl SourcedItems {
    async fn read(database: &Store, rows: Vec<ListedItem>) -> Result<Self, DatabaseError> {
        let sites = rows.iter().map(|row| row.stored.item.site.clone()).collect();
        Ok(Self { rows, sources: Box::pin(database.prices().sources_of(sites)).await? })
    }
}

impl Deref for SourcedItems {
    type Target = [ListedItem];

    fn deref(&self) -> &[ListedItem] {
        &self.rows
    }
}

/// Returns the offers for an item's product, and whether a user has chosen them. The current offers come first, and
/// among them the cheapest of each currency.
pub(crate) async fn read(database: &Store, own: &Item) -> Result<(SourcedItems, bool), DatabaseError> {
    let (rows, is_chosen) = Box::pin(database.prices().offers_of(&own.id)).await?;
    let mut offers = SourcedItems::read(database, rows).await?;
    let own_currency = own.price().map(|(_, price)| price.currency);
    offers.rows.sort_by_cached_key(|row| {
        let item = &row.stored.item;
        let is_stale = offers.sources.staleness(&item.site, &item.id).is_some();
        let (micros, currency) = item.price().map(|(_, price)| (price.micros(), price.currency)).unzip();
        // `false` sorts first: current before stale, with a price before without, and the item's own currency before others.
        (is_stale, currency.is_none(), currency != own_currency, currency, micros, item.site.clone())
    });
    Ok((offers, is_chosen))
}

/// Returns a section with the offers; only a link if there is no other.
pub(crate) fn section(rows: &SourcedItems, own: &Item, now_ms: i64) -> Markup {
    let url = format!("{}/match", items::item_url(&own.id));
    html! {
        @if rows.iter().any(|row| row.stored.item.id != own.id) {
            section aria-labelledby="offers" {
                h2 #offers { "Offers for this product" }
                (table(rows, own, "Changed", |row| time::ago(row.stored.stored_at_ms, now_ms)))
                p.action { a href=(url) { "Join or part offers" } }
            }
        } @else {
            p.action { "No other source has this product. " a href=(url) { "Join it with another item" } }
        }
    }
}

/// `GET /app/items/{id}/match`.
pub(crate) async fn choices(operator: Operator, Path(id): Path<String>, Query(query): Query<MatchQuery>) -> Page {
    Box::pin(show(&operator, &id, query.search, None)).await
}

/// `POST /app/items/{id}/match`.
pub(crate) async fn submit(Path(id): Path<String>, Submitted(operator, data): Submitted) -> Response {
    let path = |id: &str| format!("/v1/matches/{}", encoded(id));
    let done = if data.has("join") {
        let request = MatchRequest { with: Some(data.verbatim("join").to_owned()) };
        operator.send(Method::PUT, &path(&id), &request).await
    } else if data.has("part") {
        operator.send(Method::PUT, &path(data.verbatim("part")), &MatchRequest { with: None }).await
    } else {
        operator.request(Method::DELETE, &path(&id)).await
    };
    match done {
        Ok(()) => Redirect::to(&format!("{}/match", items::item_url(&id))).into_response(),
        Err(problem) => Box::pin(show(&operator, &id, None, Some(&problem))).await.into_response(),
    }
}

async fn show(operator: &Operator, id: &str, search: Option<String>, refusal: Option<&Problem>) -> Page {
    let database = &operator.console.web.database;
    let content = async {
        let Some(own) = database.item(id).await?.map(|row| row.stored.item) else { return Ok(None) };
        let (offers, is_chosen) = read(database, &own).await?;
        let search =
            search.unwrap_or_else(|| own.title.split_whitespace().take(WORDS_SEARCHED).collect::<Vec<_>>().join(" "));
        let selection = ItemSelection { search: Some(search.clone()), ..items::present() };
        let mut found = database.items(&selection, None, None).await?.rows;
        found.retain(|row| {
            offers.iter().all(|offer| offer.stored.item.id != row.stored.item.id) && row.stored.item.id != id
        });
        let found = SourcedItems::read(database, found).await?;
        let title = items::title(&own);
        let url = format!("{}/match", items::item_url(id));
        let button = |name: &str, label: &str, row: &ListedItem, sources: &Sources| {
            let Item { id, title, .. } = &row.stored.item;
            let source = sources.of_item(&row.stored.item);
            html! { button.small name=(name) value=(id) aria-label={ (label) " " (title) " of " (source) } { (label) } }
        };
        Ok(Some(html! {
            nav.path aria-label="Breadcrumb" { a href="/app/" { "Items" } " / " a href=(items::item_url(id)) { (title) } }
            div.heading { h1 { "The same product" } }
            (form::refusal(refusal, &[]))
            form method="post" action=(url) {
                (operator.csrf)
                (table(&offers, &own, "Another product?", |row| html! { @if offers.len() > 1 { (button("part", "Part", row, &offers.sources)) } }))
                p.action {
                    @if is_chosen { "You have chosen what this item matches. " button.small { "Match it by its numbers again" } }
                    @else { span.muted { "Items match by their GTIN, or by brand and manufacturer's number." } }
                }
            }
            section.part {
                h2 { "Join another item" }
                form.search method="get" action=(url) {
                    div.field.grows { label for="search" { "Words of its title" } input #search type="search" name="search" value=(search); }
                    button { "Search" }
                }
                @if found.is_empty() { p.muted { "No other item has these words." } } @else {
                    form method="post" action=(url) { (operator.csrf) (table(&found, &own, "The same?", |row| button("join", "Join", row, &found.sources))) }
                }
            }
        }))
    };
    match content.await {
        Ok(Some(main)) => operator.page(Section::Items, "The same product", main, refusal).await,
        Ok(None) => operator.failure(&Problem::not_found("there is no item of this id")).await,
        Err(error) => operator.failure(&read_failed(&error)).await,
    }
}

/// Returns a table of offers. `last` fills the column with this `heading`.
fn table(rows: &SourcedItems, own: &Item, heading: &str, last: impl Fn(&ListedItem) -> Markup) -> Markup {
    html! {
        table.items {
            thead { tr { th scope="col" { "Source" } th.number scope="col" { "Price" } th.moment scope="col" { (heading) } } }
            tbody {
                @for row in &rows.rows {
                    @let item = &row.stored.item;
                    @let source = rows.sources.of_item(item);
                    @let stale = rows.sources.staleness(&item.site, &item.id).map(Staleness::name);
                    tr.gone[stale.is_some()] {
                        td.title {
                            @if item.id == own.id { b { (source) } } @else { a href=(items::item_url(&item.id)) { (source) } }
                            ul.facts {
                                li { @if item.id == own.id { "this item" } @else { (items::title(item)) } }
                                @if let Some(role) = rows.sources.chosen_role(source) { li { (role.name()) } }
                                @if let Some(stale) = stale { li.stale { "last known, " (stale) } }
                                @else if row.stock.is_some() { li { (money::availability(row)) } }
                            }
                        }
                        td.number { (items::marked_price(item)) }
                        td.moment { (last(row)) }
                    }
                }
            }
        }
    }
}
