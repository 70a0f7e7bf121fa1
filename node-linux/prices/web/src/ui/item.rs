//! The page of an item, with its watches and the offers of other sources for its product.

use axum::{
    http::{HeaderMap, StatusCode},
    response::Response,
};
use maud::html;
use symphony_model::{item::Item, listing::ListedItem};
use symphony_prices_store::{Prices as _, ProductSet};
use symphony_store::DatabaseError;
use symphony_web::{
    WebState,
    ui::{
        frame::layout::Frames,
        stored_items::{
            amount_history,
            chart::{ChartView, OtherLines},
            item::{self, Additions, Content, ItemPage},
            items,
        },
        widgets::time,
    },
};

use crate::ui::{
    same_product,
    watch::{Refusal, WatchSection},
};

/// Most offers of other sources in the chart.
const OTHERS_DRAWN: usize = 5;

/// Returns the page, with the reason if its form was refused.
pub(crate) async fn respond(
    web: &WebState,
    frames: &Frames,
    id: &str,
    view: ChartView,
    headers: &HeaderMap,
    refusal: Option<&Refusal>,
) -> Response {
    let status = refusal.map_or(StatusCode::OK, |refusal| refusal.status);
    item::respond(frames, headers, status, Box::pin(content(web, id, &view, headers, refusal)).await).await
}

async fn content(
    web: &WebState,
    id: &str,
    view: &ChartView,
    headers: &HeaderMap,
    refusal: Option<&Refusal>,
) -> Result<Option<Content>, DatabaseError> {
    let Some(page) = ItemPage::read(web, id).await? else { return Ok(None) };
    let item = &page.row.stored.item;
    let is_offer = page.is_offer;

    let alerts = WatchSection { web, headers, item: &page.row, is_offer, price: page.latest_amount(), refusal };
    let alerts = alerts.render().await?;
    let (offers, _) = same_product::read(&web.database, item).await?;
    let site = item.site.clone();
    let last_good_at_ms = async move {
        let product = web.database.prices().product_rows(ProductSet::Named(&site)).await?.pop();
        Ok(product.and_then(|product| product.last_good_before_failure_ms()))
    };

    let additions = Additions {
        sections: html! {
            @if is_offer || offers.len() > 1 { (same_product::section(&offers, item, time::now_ms())) }
            (alerts)
        },
        other_lines: other_lines(web, item, &offers, view).await?,
        last_good_at_ms: Some(Box::pin(last_good_at_ms)),
    };
    item::render(web, page, view, additions).await.map(Some)
}

/// Returns the prices of the product's other sources if the user wants them, and the link that shows or hides them.
pub(crate) async fn other_lines(
    web: &WebState,
    item: &Item,
    offers: &[ListedItem],
    view: &ChartView,
) -> Result<OtherLines, DatabaseError> {
    let currency = |item: &Item| item.price().map(|(_, price)| price.currency);
    let is_rival = |other: &Item| other.id != item.id && currency(other).is_some() && currency(other) == currency(item);
    let rivals: Vec<_> = offers.iter().filter(|other| is_rival(&other.stored.item)).take(OTHERS_DRAWN).collect();
    let url = ChartView { others: !view.others, ..view.clone() }.url(&items::item_url(&item.id)) + "#prices";
    if !view.others {
        let switch = html! { @if !rivals.is_empty() { a href=(url) { "Show the other sources too" } } };
        return Ok(OtherLines { lines: Vec::new(), switch });
    }

    let sites: Vec<_> = rivals.iter().map(|rival| rival.stored.item.site.as_str()).collect();
    let labels = web.application.labels(&web.database, Some(&sites)).await?;
    let mut lines = Vec::new();
    for rival in rivals {
        let site = &rival.stored.item.site;
        lines
            .push((labels.name(site).unwrap_or(site).to_owned(), amount_history::history(&web.database, rival).await?));
    }
    Ok(OtherLines { lines, switch: html! { a href=(url) { "Show only this source" } } })
}
