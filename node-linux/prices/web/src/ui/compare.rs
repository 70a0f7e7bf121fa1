//! The page `/app/compare`: a row for each product, and a column for each shop or supplier.

pub(crate) mod roles;

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use axum::{
    Extension,
    extract::{Query, State},
};
use maud::{Markup, html};
use symphony_model::{price::percent, stock::Stock};
use symphony_notify::many;
use symphony_prices_model::{
    comparison::{
        ComparedOffer, ComparedProduct, Comparison, ComparisonSelection, Grouping,
        columns::{Column, Columns},
    },
    sources::{ListedSource, SourceRole, Sources},
};
use symphony_prices_store::Prices as _;
use symphony_store::DatabaseError;
use symphony_web::{
    WebState,
    ui::{
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        stored_items::items,
        widgets::{list, time, value},
    },
};

use crate::api::comparison::ComparisonQuery;

const PATH: &str = "/app/compare";

/// Most columns that fit on a desktop. With more, each row also names its cheapest offer.
const COLUMNS_IN_VIEW: usize = 6;

const DAY_MS: i64 = 24 * 3600 * 1000;

/// The age from which the prices of an uploaded list are marked, in days. A weekly list stays below it.
const OLD_LIST_DAYS: i64 = 8;

/// The age of each feed's list in days, if it is old.
type ListAges = HashMap<String, i64>;

/// `GET /app/compare`.
pub(crate) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Query(parameters): Query<Vec<(String, String)>>,
) -> Page {
    let content = async {
        let ComparisonQuery { selection, cursor, .. } =
            ComparisonQuery::new(&parameters).map_err(DatabaseError::Invalid)?;
        let sources = Arc::new(web.database.prices().all_sources().await?);
        let listed = sources.list();
        let columns = Arc::new(columns(selection, sources, &listed).map_err(DatabaseError::Invalid)?);
        let has_choice = listed.len() > 1 || columns.list.len() > 1;

        let outcome = match columns.list.len() {
            0 | 1 => Ok(None),
            _ => web.database.prices().compare_columns(&columns, cursor.as_deref(), None).await.map(Some),
        };
        let (count, result) = match outcome {
            Ok(Some(comparison)) => {
                let ages = old_lists(web.database.uploaded_list_times().await?);
                (Some(count(&columns, &comparison)), result(&columns, &comparison, &ages, cursor.is_none()))
            }
            Ok(None) => (None, too_few(has_choice)),
            Err(DatabaseError::Invalid(reason)) => {
                (None, html! { p.banner.bad role="alert" { (value::capitalized(&reason)) "." } })
            }
            Err(error) => return Err(error),
        };
        Ok(html! {
            div.heading { h1 { "Compare" } @if let Some(count) = count { p.muted { (count) } } }
            @if has_choice { (form(&columns, &listed)) }
            (result)
        })
    };
    let (frame, content) = tokio::join!(frames.read(Section::Application), Box::pin(content));
    match content {
        Ok(content) => Page::ok(layout::page(&frame, "Compare", &content)),
        Err(error) => Page::database_error(&frame, &error),
    }
}

/// Returns a column for each shop. Only a link that names sites or feeds, such as `?mine=my-site`, gets one for each site.
fn columns(
    mut selection: ComparisonSelection,
    sources: Arc<Sources>,
    listed: &[ListedSource],
) -> Result<Columns, String> {
    if selection.by == Grouping::Site
        && selection.sources.iter().chain(&selection.mine).any(|name| sources.is_site_name(name))
        && let Ok(by_site) = Columns::new(selection.clone(), Arc::clone(&sources))
    {
        return Ok(by_site);
    }
    selection.by = Grouping::Shop;
    selection.undercut &= selection.mine.is_some() || listed.iter().any(|source| source.role == SourceRole::Mine);
    Columns::new(selection, sources)
}

fn old_lists(times: HashMap<String, i64>) -> ListAges {
    let ages = times.into_iter().map(|(feed, at_ms)| (feed, time::now_ms().saturating_sub(at_ms) / DAY_MS));
    ages.filter(|(_, days)| *days >= OLD_LIST_DAYS).collect()
}

fn count(columns: &Columns, comparison: &Comparison) -> String {
    let products = many(comparison.total, "product");
    let undercut = value::count(comparison.undercut);
    let mine: Vec<_> = columns.list.iter().filter(|column| column.role == SourceRole::Mine).collect();
    match mine.as_slice() {
        [] => products,
        [only] => format!("{products}; {} is undercut at {undercut}", only.name),
        _ => format!("{products}; you are undercut at {undercut}"),
    }
}

fn too_few(has_choice: bool) -> Markup {
    html! {
        div.notice {
            @if has_choice {
                h2 { "Choose at least two sources" }
            } @else {
                h2 { "There is nothing to compare yet" }
                p { "This page shows who has each product cheapest, once two shops or suppliers offer it." }
                p { a.button href="/app/add" { "Add a shop" } " " a.button.quiet href="/app/lists" { "Add a price list" } }
            }
        }
    }
}

fn form(columns: &Columns, listed: &[ListedSource]) -> Markup {
    let selection = &columns.selection;
    let check = |name: &str, value: &str, is_set: bool, label: &str| {
        html! { label.check { input type="checkbox" name=(name) value=(value) checked[is_set]; (label) } }
    };
    let names = match selection.by {
        Grouping::Site => columns.names(),
        Grouping::Shop => listed.iter().map(|source| source.name.clone()).collect(),
    };
    html! {
        form method="get" action=(PATH) {
            @if selection.by == Grouping::Shop { input type="hidden" name="by" value="shop"; }
            @if let Some(mine) = &selection.mine { input type="hidden" name="mine" value=(mine); }
            div.choices {
                details open[!selection.sources.is_empty()] {
                    summary { (columns.list.len()) " of " (names.len()) " shops and suppliers" }
                    fieldset.sources {
                        legend { "Compare only these" }
                        @for name in &names { (check("source", name, selection.sources.contains(name), name)) }
                    }
                }
                a href=(roles::PATH) { "Mine, competitor or supplier?" }
            }
            div.search {
                div.field {
                    label for="ascending" { "Order" }
                    select #ascending name="ascending" {
                        option value="false" { "Highest difference first" }
                        option value="true" selected[selection.ascending] { "Lowest difference first" }
                    }
                }
                @if columns.has_mine() { (check("undercut", "true", selection.undercut, "Only where mine is undercut")) }
                (check("unmatched", "true", selection.unmatched, "Also unmatched"))
                button { "Compare" }
            }
        }
    }
}

fn result(columns: &Columns, comparison: &Comparison, ages: &ListAges, is_first: bool) -> Markup {
    let Comparison { rows, next, .. } = comparison;
    let with_offers: HashSet<_> = rows.iter().flat_map(|row| &row.offers).map(|offer| &offer.source).collect();
    let all_fit = columns.list.len() <= COLUMNS_IN_VIEW;
    let shown: Vec<_> = columns.list.iter().filter(|column| all_fit || with_offers.contains(&column.name)).collect();
    let selection = &columns.selection;
    let parameters = selection.parameters();
    html! {
        @if rows.is_empty() && is_first {
            div.notice {
                @if selection.undercut { h2 { "Nobody undercuts you" } } @else {
                    h2 { "These sources share no product" }
                    p { "Items match by their GTIN, or by brand and manufacturer's number. You can join two others on the page of either." }
                }
            }
        } @else {
            div.sheet tabindex="0" role="region" aria-label="Prices by source" {
                table.comparison {
                    thead {
                        tr {
                            th scope="col" { "Product" }
                            th scope="col" { @if columns.has_mine() { "Mine against competitors" } @else { "Dearest against cheapest" } }
                            @for column in &shown { th scope="col" { (heading(column)) } }
                        }
                    }
                    tbody { @for product in rows { (row(product, &shown, ages, columns.has_mine())) } }
                }
            }
            div.remarks { p { "Only a current offer in stock can be the cheapest. Currencies are never compared." } (list::exports("comparison", &parameters)) }
            @if !is_first || next.is_some() { (list::pages(PATH, &parameters, is_first, next.as_deref())) }
        }
    }
}

fn heading(Column { name, role }: &Column) -> String {
    match role {
        SourceRole::Competitor => name.clone(),
        SourceRole::Mine | SourceRole::Supplier => format!("{name} ({})", role.name()),
    }
}

fn row(
    ComparedProduct { title, offers, difference, difference_percent, .. }: &ComparedProduct,
    columns: &[&Column],
    ages: &ListAges,
    has_mine: bool,
) -> Markup {
    let hundredths = difference_percent.map_or(0, |percent| (percent * 100.0).round() as i64);
    let tone = match hundredths.signum() {
        1 if has_mine => "bad",
        -1 => "good",
        _ => "plain",
    };
    let best = offers.iter().find(|offer| offer.cheapest).filter(|_| columns.len() > COLUMNS_IN_VIEW);
    html! {
        tr {
            th scope="row" {
                @if let Some(first) = offers.first() { a href=(items::item_url(&first.item_id)) { (symphony_model::item::label(title, &first.url, &first.item_id)) } }
                @if let Some(ComparedOffer { price: Some(price), source, .. }) = best { small { (price) " at " (source) } }
            }
            td {
                @if let Some(difference) = difference {
                    span.share.(tone) { (percent(hundredths)) }
                    small { @if hundredths > 0 { "+" } (difference) }
                }
            }
            @for column in columns {
                @let own: Vec<_> = offers.iter().filter(|offer| offer.source == column.name).collect();
                @if own.is_empty() { td {} } @else {
                    td.cheapest[own.iter().any(|offer| offer.cheapest)] data-source=(heading(column)) {
                        @for offer in own { (cell(offer)) }
                        @if let Some(days) = ages.get(&column.name) { small.stale { "list is " (days) " days old" } }
                    }
                }
            }
        }
    }
}

fn cell(ComparedOffer { item_id, price, stock, cheapest, stale, .. }: &ComparedOffer) -> Markup {
    let lacking = stock.filter(|stock| *stock != Stock::InStock);
    html! {
        a.muted[lacking.is_some() || stale.is_some()] href=(items::item_url(item_id)) { @match price { Some(price) => (price), None => "no price" } }
        @if let Some(stale) = stale { small.stale { "last known, " (stale.name()) } }
        @else if *cheapest { small { "cheapest" } }
        @else { small { @if let Some(stock) = lacking { (stock.words()) } } }
    }
}
