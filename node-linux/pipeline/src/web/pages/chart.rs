//! The chart of an item's price.

use maud::{Markup, html};
use symphony_model::{item::Money, records::TracedMessage};

use super::{time, value};

struct PricePoint<'a> {
    at_ms: i64,
    amount: f64,
    price: &'a Money,
}

/// Returns a section with the prices in `messages`; nothing if they have none.
pub(super) fn prices(messages: &[TracedMessage], now_ms: i64) -> Markup {
    let points = points(messages);
    let by_amount = |one: &&PricePoint<'_>, other: &&PricePoint<'_>| one.amount.total_cmp(&other.amount);
    let (Some(first), Some(low), Some(high)) =
        (points.first(), points.iter().min_by(by_amount), points.iter().max_by(by_amount))
    else {
        return html! {};
    };
    let x = |point: &PricePoint<'_>| position(point.at_ms as f64, first.at_ms as f64, now_ms as f64);
    let y = |point: &PricePoint<'_>| 100.0 - position(point.amount, low.amount, high.amount);
    // A price holds until the next one, so the line has steps.
    let steps: String = points.iter().map(|point| format!("H{:.1}V{:.1}", x(point), y(point))).collect();
    let (lowest, highest) = (value::price(low.price), value::price(high.price));
    html! {
        section aria-labelledby="prices" {
            h2 #prices { "Price" }
            div.chart {
                div.scale.flat[points.len() == 1] { span { (highest) } @if points.len() > 1 { span { (lowest) } } }
                svg role="img" aria-label={ "The price over time, between " (lowest) " and " (highest) } {
                    svg viewBox="0 0 100 100" preserveAspectRatio="none" {
                        path d=(format!("M0 {:.1}{steps}H100", y(first))) {}
                    }
                    @for point in &points {
                        circle cx=(percent(x(point))) cy=(percent(y(point))) r="4" { title { (value::price(point.price)) } }
                    }
                }
                p.axis { (time::clock(first.at_ms, now_ms)) span { "now" } }
            }
            details {
                summary { "Prices as a list" }
                dl { @for point in points.iter().rev() { dt { (time::full(point.at_ms)) } dd { (value::price(point.price)) } } }
            }
        }
    }
}

/// Returns where `value` is on an axis, from 0 to 100.
pub(super) fn position(value: f64, start: f64, end: f64) -> f64 {
    if end > start { ((value - start) / (end - start) * 100.0).clamp(0.0, 100.0) } else { 50.0 }
}

/// Returns a position as a length in SVG.
pub(super) fn percent(position: f64) -> String {
    format!("{position:.2}%")
}

/// Returns the changes of the price in its latest currency, the oldest first.
fn points(messages: &[TracedMessage]) -> Vec<PricePoint<'_>> {
    let mut points: Vec<_> = messages.iter().filter_map(point).collect();
    points.sort_by_key(|point| point.at_ms);
    let currency = points.last().map(|point| &point.price.currency);
    points.retain(|point| Some(&point.price.currency) == currency);
    points.dedup_by_key(|point| point.amount);
    points
}

fn point(message: &TracedMessage) -> Option<PricePoint<'_>> {
    let price = message.price.as_ref()?;
    let amount = price.amount.parse().ok().filter(|amount: &f64| amount.is_finite())?;
    Some(PricePoint { at_ms: message.scraped_at_ms?, amount, price })
}
