//! The earlier prices of a tracked product, with the buttons that ignore one or let it count again.

use maud::{Markup, html};
use symphony_model::{change::step::StepKind, item::Money};
use symphony_prices_model::watchlist::{History, IgnoredPrice, ProductView, target_text};
use symphony_web::ui::{forms::form::FormData, widgets::time};

use crate::{api::watchlist::edit::ProductPatch, wording::health::product_page};

/// The names of the buttons.
const IGNORE: &str = "ignore_price";
const COUNT: &str = "count_price";

/// Most prices that are listed from the latest on. The lowest and the highest are listed as well.
const LATEST_MAX: usize = 12;

/// Returns the request for a button of this form; none if another form was sent.
pub(super) fn patch(data: &FormData) -> Option<ProductPatch> {
    let [ignore_price, count_price] = [IGNORE, COUNT].map(|key| data.filled(key).map(str::to_owned));
    let is_pressed = ignore_price.is_some() || count_price.is_some();
    is_pressed.then(|| ProductPatch { ignore_price, count_price, ..ProductPatch::default() })
}

/// Returns the list, which is open while the user has a price ignored.
pub(super) fn section(product: &ProductView, history: &History, csrf: &Markup, now_ms: i64) -> Markup {
    let prices = listed(history);
    html! {
        @if !prices.is_empty() || !history.ignored.is_empty() {
            details.earlier #prices open[history.ignored.iter().any(|ignored| !ignored.is_misread)] {
                summary { "Is a price wrong?" }
                form method="post" action=(product_page(&product.name)) {
                    (csrf)
                    p.hint { "An ignored price is neither the lowest nor the usual one, and it leaves the chart." }
                    ul.entries {
                        @for IgnoredPrice { price, is_misread, .. } in &history.ignored {
                            li {
                                div { s { (price) } " " span.muted { @if *is_misread { "misread" } @else { "ignored" } } }
                                (button(COUNT, price, "Count it again"))
                            }
                        }
                        @for (price, at_ms) in prices {
                            li {
                                div { b { (price) } " " span.muted { (time::ago(at_ms, now_ms)) } }
                                (button(IGNORE, price, "Ignore this price"))
                            }
                        }
                    }
                }
            }
        }
    }
}

fn button(name: &str, price: &Money, label: &str) -> Markup {
    html! { button.small name=(name) value=(target_text(price)) aria-label={ (label) ": " (price) } { (label) } }
}

/// Returns each price that counts once, with the time at which it last came. The latest is first.
fn listed(history: &History) -> Vec<(&Money, i64)> {
    let mut prices: Vec<(&Money, i64)> = Vec::new();
    for step in history.counted().into_iter().rev().filter(|step| step.kind == StepKind::Offered) {
        let unlisted = step.price.as_ref().filter(|price| !prices.iter().any(|(other, _)| other.is_same(price)));
        prices.extend(unlisted.map(|price| (price, step.at_ms)));
    }

    let amounts = || prices.iter().map(|(price, _)| price.micros());
    let extremes = [amounts().min(), amounts().max()];
    let mut older = prices.split_off(prices.len().min(LATEST_MAX));
    older.retain(|(price, _)| extremes.contains(&Some(price.micros())));
    prices.extend(older);
    prices
}
