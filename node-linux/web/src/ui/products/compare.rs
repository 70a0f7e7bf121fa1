//! The page `/app/compare`: a row for each product, and a column for each source.

use axum::{
    Extension,
    extract::{Query, State},
};
use maud::{Markup, html};
use symphony_model::{
    listing::comparison::{ComparedOffer, ComparedProduct, Comparison, ComparisonSelection, SOURCES_MAX},
    price::percent,
    stock::Stock,
};
use symphony_notify::many;
use symphony_store::DatabaseError;

use super::items;
use crate::{
    WebState,
    api::comparison::ComparisonQuery,
    ui::{
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        widgets::{
            list,
            overview::{MANY_SITES, Overviews},
            value,
        },
    },
};

const PATH: &str = "/app/compare";

/// `GET /app/compare`.
pub(crate) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Extension(overviews): Extension<Overviews>,
    Query(parameters): Query<Vec<(String, String)>>,
) -> Page {
    let content = async {
        let ComparisonQuery { mut selection, cursor, .. } =
            ComparisonQuery::new(&parameters).map_err(DatabaseError::Invalid)?;
        let sites = &overviews.latest(&web.database).await?.sites;
        selection.undercut &= selection.mine.is_some();
        if selection.sources.is_empty() && sites.len() <= SOURCES_MAX {
            selection.sources.clone_from(sites);
        }
        let outcome = match selection.clone().checked() {
            Ok(checked) if checked.sources.len() < 2 => Ok(None),
            _ => web.database.compare(selection.clone(), cursor.as_deref(), None).await.map(Some),
        };
        let (count, result) = match outcome {
            Ok(Some(comparison)) => {
                (Some(count(&selection, &comparison)), result(&selection, &comparison, cursor.is_none()))
            }
            Ok(None) => (None, too_few(sites)),
            Err(DatabaseError::Invalid(reason)) => {
                (None, html! { p.banner.bad role="alert" { (value::capitalized(&reason)) "." } })
            }
            Err(error) => return Err(error),
        };
        Ok(html! {
            div.heading { h1 { "Compare" } @if let Some(count) = count { p.muted { (count) } } }
            @if sites.len() > 1 { (form(&selection, sites)) }
            (result)
        })
    };
    let (frame, content) = tokio::join!(frames.read(Section::Compare), Box::pin(content));
    match content {
        Ok(content) => Page::ok(layout::page(&frame, "Compare", &content)),
        Err(error) => Page::database_error(&frame, &error),
    }
}

fn count(selection: &ComparisonSelection, comparison: &Comparison) -> String {
    match &selection.mine {
        Some(mine) => format!(
            "{}; {mine} is undercut at {}",
            many(comparison.total, "product"),
            value::count(comparison.undercut)
        ),
        None => many(comparison.total, "product"),
    }
}

fn too_few(sites: &[String]) -> Markup {
    html! {
        div.notice {
            @if sites.len() > 1 {
                h2 { "Choose at least two sources" }
            } @else {
                h2 { "There is nothing to compare yet" }
                p { "This page shows who has each product cheapest, once two shops or suppliers offer it." }
                p { a.button href="/app/add" { "Add a shop" } " " a.button.quiet href="/app/lists" { "Add a price list" } }
            }
        }
    }
}

fn form(selection: &ComparisonSelection, sites: &[String]) -> Markup {
    let check = |name: &str, value: &str, is_set: bool, label: &str| {
        html! { label.check { input type="checkbox" name=(name) value=(value) checked[is_set]; (label) } }
    };
    let is_long = sites.len() > MANY_SITES;
    let listed = if is_long { &selection.sources } else { sites };
    html! {
        form method="get" action=(PATH) {
            fieldset.sources {
                legend { "Sources" }
                @for site in listed { (check("source", site, selection.sources.contains(site), site)) }
            }
            div.search {
                @if is_long { div.field { label for="source" { "Another source" } input #source type="text" name="source"; } }
                div.field {
                    label for="mine" { "Mine" }
                    select #mine name="mine" {
                        option value="" { "None" }
                        @for site in listed { option value=(site) selected[selection.mine.as_ref() == Some(site)] { (site) } }
                    }
                }
                div.field {
                    label for="ascending" { "Order" }
                    select #ascending name="ascending" {
                        option value="false" { "Highest difference first" }
                        option value="true" selected[selection.ascending] { "Lowest difference first" }
                    }
                }
                (check("undercut", "true", selection.undercut, "Only where mine is undercut"))
                (check("unmatched", "true", selection.unmatched, "Also unmatched"))
                button { "Compare" }
            }
        }
    }
}

fn result(selection: &ComparisonSelection, comparison: &Comparison, is_first: bool) -> Markup {
    let Comparison { sources, rows, next, .. } = comparison;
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
                            th scope="col" { @if selection.mine.is_some() { "Mine against the cheapest" } @else { "Dearest against cheapest" } }
                            @for source in sources { th scope="col" { (source) @if selection.mine.as_ref() == Some(source) { " (mine)" } } }
                        }
                    }
                    tbody { @for product in rows { (row(product, sources, selection.mine.is_some())) } }
                }
            }
            div.remarks { p { "Only an offer in stock can be the cheapest. Currencies are never compared." } (list::exports("comparison", &parameters)) }
            @if !is_first || next.is_some() { (list::pages(PATH, &parameters, is_first, next.as_deref())) }
        }
    }
}

fn row(
    ComparedProduct { title, offers, difference, difference_percent, .. }: &ComparedProduct,
    sources: &[String],
    has_mine: bool,
) -> Markup {
    let hundredths = difference_percent.map_or(0, |percent| (percent * 100.0).round() as i64);
    let tone = match hundredths.signum() {
        1 if has_mine => "bad",
        -1 => "good",
        _ => "plain",
    };
    html! {
        tr {
            th scope="row" { @if let Some(first) = offers.first() { a href=(items::item_url(&first.item_id)) { (items::title(title, &first.url)) } } }
            td {
                @if let Some(difference) = difference {
                    span.share.(tone) { (percent(hundredths)) }
                    small { @if hundredths > 0 { "+" } (difference) }
                }
            }
            @for source in sources {
                @let own = || offers.iter().filter(|offer| offer.source == *source);
                td.cheapest[own().any(|offer| offer.cheapest)] { @for offer in own() { (cell(offer)) } }
            }
        }
    }
}

fn cell(ComparedOffer { item_id, price, stock, cheapest, .. }: &ComparedOffer) -> Markup {
    let lacking = stock.filter(|stock| *stock != Stock::InStock);
    html! {
        a.muted[lacking.is_some()] href=(items::item_url(item_id)) { @match price { Some(price) => (price), None => "no price" } }
        small { @if *cheapest { "cheapest" } @else if let Some(stock) = lacking { (stock.words()) } }
    }
}
