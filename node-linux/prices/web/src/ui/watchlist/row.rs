//! The table of the watchlist.

use std::collections::HashMap;

use maud::{Markup, html};
use symphony_model::{change::step::AmountStep, stock::Stock};
use symphony_prices_model::watchlist::ProductView;
use symphony_web::ui::{stored_items::chart, widgets::time};

use super::{actions, facts, picture};
use crate::wording::health::product_page;

/// The latest steps of a price that its small chart shows.
pub(super) const STEPS_DRAWN: usize = 40;

/// Other shops that a row names.
const OTHERS_SHOWN: usize = 3;

/// Returns the table. If `ticked` is given, its rows have checkboxes in that state.
pub(super) fn table(
    products: &[ProductView],
    steps: &HashMap<String, Vec<AmountStep>>,
    ticked: Option<bool>,
    now_ms: i64,
) -> Markup {
    html! {
        table.watchlist {
            thead {
                tr {
                    th.what scope="col" colspan="2" { "Product" }
                    @for heading in ["Price", "Change", "Target", "Lowest", "Chart", "Checked"] { th scope="col" { (heading) } }
                }
            }
            tbody { @for product in products { (row(product, steps.get(&product.name).map_or(&[], Vec::as_slice), ticked, now_ms)) } }
        }
    }
}

fn row(product: &ProductView, steps: &[AmountStep], ticked: Option<bool>, now_ms: i64) -> Markup {
    html! {
        tr {
            td.pick {
                @if let Some(is_ticked) = ticked {
                    label {
                        input type="checkbox" name="product" value=(product.name) checked[is_ticked] aria-label={ "Choose " (product.title) };
                        (picture::thumbnail(product))
                    }
                    @for other in &product.other_offers {
                        input type="hidden" name=(actions::other_offers_key(&product.name)) value=(other.name);
                    }
                } @else {
                    (picture::thumbnail(product))
                }
            }
            td.what { (description(product)) }
            td.cost { (facts::price(product)) }
            td.move { (facts::change(product)) }
            td.aim { @if let Some(target) = &product.alert.target { (target) " " (facts::distance(product)) } }
            td.low { @if let Some(lowest) = &product.lowest { (lowest) } }
            td.trend { (chart::sparkline(steps, product.checked_at_ms.unwrap_or(now_ms))) }
            td.seen { @match product.checked_at_ms { Some(at_ms) => (time::ago(at_ms, now_ms)), None => "not yet" } }
        }
    }
}

fn description(product: &ProductView) -> Markup {
    let unlisted = product.other_offers.len().saturating_sub(OTHERS_SHOWN);
    html! {
        a href=(product_page(&product.name)) { (product.title) }
        p {
            a.outward href=(product.url) rel="noopener noreferrer nofollow" { (product.shop) }
            @for tag in &product.tags { " " span.tag { (tag) } }
            @if facts::is_unusual(product) { " " (facts::state(product)) }
            @if let Some(verdict) = &product.verdict { " " (facts::verdict_badge(verdict)) }
        }
        @if let Some(problem) = &product.problem { p.cause { (problem.text) } }
        @if !product.other_offers.is_empty() {
            p.others {
                @for (place, other) in product.other_offers.iter().take(OTHERS_SHOWN).enumerate() {
                    @if place == 0 { "Also at " } @else { ", " }
                    a href=(product_page(&other.name)) { (other.shop) }
                    @if other.stock == Some(Stock::OutOfStock) { " (sold out)" } @else if let Some(price) = &other.price { " " (price) }
                }
                @if unlisted > 0 { " and " (unlisted) " more" }
            }
        }
    }
}
