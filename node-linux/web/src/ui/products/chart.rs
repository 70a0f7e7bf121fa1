//! The chart of an item's price.

use std::ops::Range;

use maud::{Markup, html};
use symphony_model::item::Money;

use super::price_history::{self, PriceStep};
use crate::ui::widgets::{time, value};

/// Most prices that are drawn as dots.
const DOTS_MAX: usize = 60;

/// Most steps in the list below the chart.
const LISTED_MAX: usize = 100;

/// Columns of the chart. The steps within one are drawn as a vertical line.
const COLUMNS: f64 = 1000.0;

/// A price in the currency of the chart, and the time in which it held.
struct Level<'a> {
    start_ms: i64,
    /// None for the present price.
    end_ms: Option<i64>,
    micros: i64,
    price: &'a Money,
    /// Whether the line ends here.
    is_last: bool,
}

/// Returns a section with the prices of a site in its latest currency; nothing if there are none. `others` are further
/// sites with their prices, and `switch` shows or hides them.
pub(crate) fn prices(
    site: &str,
    steps: &[PriceStep],
    others: &[(&str, Vec<PriceStep>)],
    switch: &Markup,
    now_ms: i64,
) -> Markup {
    let lines: Vec<_> = others.iter().map(|(_, steps)| levels(steps)).collect();
    let levels = levels(steps);
    // Of equal prices, the latest is marked.
    let low = levels.iter().rev().min_by_key(|level| level.micros);
    let high = levels.iter().max_by_key(|level| level.micros);
    let (Some(first), Some(low), Some(high)) = (levels.first(), low, high) else { return html! {} };

    // The axes cover the lines of all sites.
    let end_ms = steps.last().map_or(now_ms, |step| step.at_ms.max(now_ms));
    let all = || lines.iter().flatten().chain(&levels);
    let start_ms = all().map(|level| level.start_ms).min().unwrap_or(first.start_ms);
    let bottom = all().min_by_key(|it| it.micros).unwrap_or(low);
    let top = all().max_by_key(|it| it.micros).unwrap_or(high);
    let x = |at_ms: i64| position(at_ms as f64, start_ms as f64, end_ms.max(start_ms.saturating_add(1)) as f64);
    let y = |level: &Level<'_>| 100.0 - position(level.micros as f64, bottom.micros as f64, top.micros as f64);

    let path = |levels: &[Level<'_>]| {
        line(levels.iter().map(|level| (x(level.start_ms), level.end_ms.map_or(100.0, x), y(level), level.is_last)))
    };
    let is_flat = low.micros == high.micros;
    let has_range = bottom.micros < top.micros;
    let dot = |level: &Level<'_>, is_lowest: bool| {
        html! {
            circle.lowest[is_lowest] cx=(percent(x(level.start_ms))) cy=(percent(y(level))) r=(if is_lowest { 6 } else { 4 }) {
                title { (level.price) }
            }
        }
    };
    let gone = gone_spans(steps, x);

    html! {
        section aria-labelledby="prices" {
            h2 #prices { "Price" }
            p #lowest {
                @if is_flat { "The only price so far: " } @else { "Lowest price: " }
                b { (low.price) } @if low.end_ms.is_some() { " on " } @else { " since " } (time::full(low.start_ms))
            }
            div.chart {
                div.scale.flat[!has_range] { span { (top.price) } @if has_range { span { (bottom.price) } } }
                svg role="img" aria-label={ "The price over time, between " (bottom.price) " and " (top.price) } {
                    @for Range { start, end } in gone.iter().filter(|span| (span.end - span.start) * COLUMNS >= 100.0) {
                        rect.gone x=(percent(*start)) width=(percent(end - start)) height="100%" { title { "Gone" } }
                    }
                    svg viewBox="0 0 100 100" preserveAspectRatio="none" {
                        @for (number, levels) in (1..).zip(&lines) { path.other.{ "line-" (number) } d=(path(levels)) {} }
                        path d=(path(&levels)) {}
                    }
                    @for level in &levels {
                        @let is_lowest = !is_flat && std::ptr::eq(level, low);
                        @if is_lowest || levels.len() <= DOTS_MAX { (dot(level, is_lowest)) }
                    }
                }
                p.axis { (time::clock(start_ms, now_ms)) span { "now" } }
            }
            @if !others.is_empty() { (legend(site, others)) }
            @if !switch.0.is_empty() { p.legend { (switch) } }
            @if !gone.is_empty() { p.legend { "The line ends where the item was gone." } }
            @if steps.iter().filter(|step| step.price.is_some()).count() > levels.len() {
                p.legend { "The chart has only the prices in " (low.price.currency) "." }
            }
            (list(steps))
        }
    }
}

/// Returns where `value` is on an axis, from 0 to 100.
pub(crate) fn position(value: f64, start: f64, end: f64) -> f64 {
    if end > start { ((value - start) / (end - start) * 100.0).clamp(0.0, 100.0) } else { 50.0 }
}

/// Returns a position as a length in SVG.
pub(crate) fn percent(position: f64) -> String {
    format!("{position:.2}%")
}

/// Returns the parts of the time axis in which the item was gone. `x` gives the position of a time.
fn gone_spans(steps: &[PriceStep], x: impl Fn(i64) -> f64) -> Vec<Range<f64>> {
    let gone = steps.iter().enumerate().filter(|(_, step)| step.is_gone);
    gone.map(|(index, step)| x(step.at_ms)..steps.get(index + 1).map_or(100.0, |next| x(next.at_ms))).collect()
}

/// Returns the name of the site for each line.
fn legend(site: &str, others: &[(&str, Vec<PriceStep>)]) -> Markup {
    html! {
        ul.keys aria-label="Lines" {
            @for (number, site) in [site].into_iter().chain(others.iter().map(|(site, _)| *site)).enumerate() {
                li.{ "line-" (number) } { svg aria-hidden="true" { path d="M0 4H28" {} } (site) }
            }
        }
    }
}

fn levels(steps: &[PriceStep]) -> Vec<Level<'_>> {
    let currency = price_history::latest(steps).map(|price| &price.currency);
    let drawn = |index: usize| {
        let step = steps.get(index)?;
        let price = step.price.as_ref().filter(|price| Some(&price.currency) == currency)?;
        Some((step.at_ms, price, price.micros()?))
    };
    let level = |index| {
        let (start_ms, price, micros) = drawn(index)?;
        let end_ms = steps.get(index + 1).map(|next| next.at_ms);
        Some(Level { start_ms, end_ms, micros, price, is_last: drawn(index + 1).is_none() })
    };
    (0..steps.len()).filter_map(level).collect()
}

/// Returns the path through levels: each has its start, its end, its height, and whether the line ends after it.
///
/// A price holds until the next one, so the line has steps. The path's length is limited by the [`COLUMNS`].
fn line(levels: impl Iterator<Item = (f64, f64, f64, bool)>) -> String {
    let column = |x: f64| (x / 100.0 * COLUMNS).round();
    let mut path = String::new();
    let mut is_broken = true;
    let mut passed = None::<(f64, f64)>;
    let mut levels = levels.peekable();
    while let Some((start, end, y, is_last)) = levels.next() {
        let (top, bottom) = passed.take().map_or((y, y), |(top, bottom)| (top.min(y), bottom.max(y)));
        if levels.peek().is_some_and(|(next, ..)| column(*next) == column(start)) {
            passed = Some((top, bottom));
            continue;
        }
        path += &if is_broken { format!("M{start:.1} {top:.1}") } else { format!("V{top:.1}") };
        if top < bottom {
            path += &format!("V{bottom:.1}V{y:.1}");
        }
        path += &format!("H{end:.1}");
        is_broken = is_last;
    }
    path
}

fn list(steps: &[PriceStep]) -> Markup {
    html! {
        details {
            summary { "Prices as a list" }
            dl {
                @for step in steps.iter().rev().take(LISTED_MAX) {
                    dt { (time::full(step.at_ms)) }
                    dd { @match &step.price { Some(price) => (price), None if step.is_gone => "gone", None => "no price" } }
                }
            }
            @if steps.len() > LISTED_MAX {
                p.legend { (value::count((steps.len() - LISTED_MAX) as u64)) " earlier ones are among the changes." }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_history_has_a_short_path_that_keeps_its_extremes() {
        let level = |index: i32| {
            let y = if index == 33_333 { 100.0 } else { f64::from(index % 50) };
            (f64::from(index) / 1000.0, f64::from(index + 1) / 1000.0, y, false)
        };

        let path = line((0..100_000).map(level));
        assert!(path.len() < 30_000 && path.contains("V100.0") && path.ends_with("H100.0"), "{path}");
    }
}
