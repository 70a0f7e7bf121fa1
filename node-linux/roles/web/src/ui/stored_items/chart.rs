//! The chart of an item's price, or of another of its numbers.

mod amount_axis;
mod time_axis;
mod view;

use std::ops::Range;

use maud::{Markup, html};
use symphony_model::{
    change::step::{AmountStep, StepKind},
    item::Money,
};

pub use self::view::ChartView;
use self::{
    amount_axis::AmountAxis,
    time_axis::{TICKS_MAX, Tick},
};
use super::amount_history;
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
    is_sold_out: bool,
    /// Whether the line ends here.
    is_last: bool,
}

/// A horizontal piece of the line. Its coordinates are in percent of the chart, from the top left corner.
struct Segment {
    start: f64,
    end: f64,
    y: f64,
    /// Whether the line has a gap after it.
    is_last: bool,
}

/// What a chart shows.
#[derive(Clone, Copy)]
pub enum Subject<'a> {
    /// The item's amount of money.
    Price,
    /// The number with this label.
    Number(&'a str),
}

/// The prices of one source, in its latest currency. Another number is drawn as a price without a currency.
pub struct Chart<'a> {
    /// What is drawn.
    pub subject: Subject<'a>,
    /// The name of the main line in the legend.
    pub source: &'a str,
    /// The main line, the oldest step first.
    pub steps: &'a [AmountStep],
    /// Further lines.
    pub others: &'a OtherLines,
    /// A level that is marked as the target.
    pub target: Option<&'a Money>,
    /// A level that is marked as the usual one.
    pub usual: Option<&'a Money>,
    /// The path of the page with the chart, and its query.
    pub page: &'a str,
    /// What the user has chosen to see.
    pub view: &'a ChartView,
    /// The last time at which the price is known, unless that is now.
    pub end_ms: Option<i64>,
}

/// Further sources with their prices, and the link that shows or hides them.
#[derive(Default)]
pub struct OtherLines {
    /// The name and the steps of each line.
    pub lines: Vec<(String, Vec<AmountStep>)>,
    /// The link that shows or hides them.
    pub switch: Markup,
}

/// The times and the prices that a chart covers.
struct Axes {
    start_ms: i64,
    end_ms: i64,
    prices: AmountAxis,
}

impl Subject<'_> {
    fn noun(self) -> &'static str {
        match self {
            Self::Price => "price",
            Self::Number(_) => "value",
        }
    }

    /// Returns the id of the element to which the links of the chart lead.
    fn anchor(self) -> &'static str {
        match self {
            Self::Price => "prices",
            Self::Number(_) => "numbers",
        }
    }

    fn label(&self) -> &str {
        match self {
            Self::Price => "Price",
            Self::Number(label) => label,
        }
    }

    /// Returns `id` for the chart of the price, and none for others. Ids must be unique, and a page may have several
    /// charts of numbers.
    fn id(self, id: &str) -> Option<&str> {
        matches!(self, Self::Price).then_some(id)
    }
}

impl Axes {
    /// Returns axes that cover the levels within the `period`, and the `marks`, such as the target price. Returns none
    /// if there is no level.
    fn new(subject: Subject<'_>, levels: &[&Level<'_>], marks: &[&Money], period: Range<i64>) -> Option<Self> {
        let start_ms = levels.iter().map(|level| level.start_ms).min()?.max(period.start);
        let marks = marks.iter().filter_map(|price| price.micros());
        let amounts: Vec<_> = levels.iter().map(|level| level.micros).chain(marks).collect();
        Some(Self {
            start_ms,
            end_ms: period.end.max(start_ms.saturating_add(1)),
            prices: match subject {
                Subject::Price => AmountAxis::around(&amounts)?,
                Subject::Number(_) => AmountAxis::fitting(&amounts)?,
            },
        })
    }

    fn x(&self, at_ms: i64) -> f64 {
        position(at_ms as f64, self.start_ms as f64, self.end_ms as f64)
    }

    fn y(&self, micros: i64) -> f64 {
        let AmountAxis { bottom, top } = self.prices;
        100.0 - position(micros as f64, bottom as f64, top as f64)
    }

    fn path(&self, levels: &[Level<'_>]) -> String {
        line(levels.iter().map(|level| Segment {
            start: self.x(level.start_ms),
            end: level.end_ms.map_or(100.0, |at_ms| self.x(at_ms)),
            y: self.y(level.micros),
            is_last: level.is_last,
        }))
    }

    /// Returns the path of a line across the chart.
    fn across(&self, price: &Money) -> String {
        format!("M0 {:.1}H100", self.y(price.micros().unwrap_or_default()))
    }
}

impl Chart<'_> {
    /// Returns the section with the chart; nothing if there has never been a price.
    pub fn render(&self, now_ms: i64) -> Markup {
        let Self { subject, source, steps, others, .. } = *self;
        let Some(latest) = amount_history::latest(steps) else { return html! {} };
        let end_ms = self.end_ms.unwrap_or(now_ms).max(steps.last().map_or(i64::MIN, |step| step.at_ms));
        let has_other_currency =
            steps.iter().flat_map(|step| &step.price).any(|price| price.currency != latest.currency);
        html! {
            section.charted aria-labelledby=[subject.id("prices")] {
                div.heading.compact { h2 id=[subject.id("prices")] { (subject.label()) } (self.view.ranges(self.page, subject)) }
                @match self.figure(self.view.range.start_ms(end_ms)..end_ms) {
                    Some(figure) => (figure),
                    None => p.legend { "It had no " (subject.noun()) " in this time." },
                }
                @if !others.lines.is_empty() { (legend(source, &others.lines)) }
                @if !others.switch.0.is_empty() { p.legend { (others.switch) } }
                @if has_other_currency { p.legend { "The chart has only the " (subject.noun()) "s in " (latest.currency) "." } }
                (list(subject, steps))
            }
        }
    }

    /// Returns the drawing of a period, with its lowest price; none if it has no price.
    fn figure(&self, period: Range<i64>) -> Option<Markup> {
        let subject = self.subject;
        let shown = |steps| {
            let mut levels = levels(steps);
            levels.retain(|level| level.end_ms.is_none_or(|at_ms| at_ms > period.start));
            levels
        };
        let lines: Vec<_> = self.others.lines.iter().map(|(_, steps)| shown(steps)).collect();
        let levels = shown(self.steps);
        // A sold-out price is the lowest only if all prices are sold out. Of equal prices, the latest is marked.
        let low = levels.iter().rev().min_by_key(|level| (level.is_sold_out, level.micros))?;
        let high = levels.iter().max_by_key(|level| level.micros)?;
        let is_price = matches!(subject, Subject::Price);
        let is_flat = levels.iter().all(|level| level.micros == low.micros);
        let is_cut = self.steps.first().is_some_and(|step| step.at_ms < period.start);

        let currency = &low.price.currency;
        let target = self.target.filter(|target| target.currency == *currency);
        let usual = self.usual.filter(|usual| usual.currency == *currency);
        let all: Vec<_> = lines.iter().flatten().chain(&levels).collect();
        let mut axes = Axes::new(subject, &all, &Vec::from_iter(target.into_iter().chain(usual)), period)?;
        let ticks = axes.prices.round(currency);
        let gone = gone_spans(self.steps, |at_ms| axes.x(at_ms));

        Some(html! {
            p id=[subject.id("lowest")] {
                @if is_flat { "The only " } @else { "Lowest " } (subject.noun())
                @if is_cut { " in this time: " } @else if is_flat { " so far: " } @else { ": " }
                (dated(low))
                @if !is_price && !is_flat { ". Highest: " (dated(high)) }
            }
            div.chart {
                div.scale { @for tick in &ticks { span { (tick) } } }
                svg role="img" aria-label={ "The " (subject.noun()) " over time. The list below has its values." } {
                    @for Range { start, end } in gone.iter().filter(|span| (span.end - span.start) * COLUMNS >= 100.0) {
                        rect.gone x=(percent(*start)) width=(percent(end - start)) height="100%" { title { "Gone" } }
                    }
                    (dates(&axes))
                    svg viewBox="0 0 100 100" preserveAspectRatio="none" {
                        path.grid d=(ticks.iter().map(|tick| axes.across(tick)).collect::<String>()) {}
                        @for (number, levels) in (1..).zip(&lines) { path.other.{ "line-" (number) } d=(axes.path(levels)) {} }
                        @if let Some(usual) = usual { path.usual d=(axes.across(usual)) {} }
                        @if let Some(target) = target { path.target d=(axes.across(target)) {} }
                        path d=(axes.path(&levels)) {}
                    }
                    @for level in &levels {
                        @let is_lowest = is_price && !is_flat && std::ptr::eq(level, low);
                        @let has_dot = levels.len() <= DOTS_MAX && level.start_ms >= axes.start_ms;
                        @if is_lowest || has_dot { (dot(&axes, level, is_lowest)) }
                    }
                }
            }
            ul.keys aria-label="Marks of the chart" {
                @if let Some(usual) = usual { li.usual { (key_line()) "Usual " (usual) } }
                @if let Some(target) = target { li.target { (key_line()) "Target " (target) } }
                li.period { (time::period(axes.start_ms, axes.end_ms)) }
            }
            @if gone.iter().any(|span| span.end > 0.0) { p.legend { "The line ends where the item was gone." } }
        })
    }
}

/// Returns a chart of the size of a word, which ends at `end_ms`.
pub fn sparkline(steps: &[AmountStep], end_ms: i64) -> Markup {
    let levels = levels(steps);
    html! {
        @if let Some(axes) = Axes::new(Subject::Price, &Vec::from_iter(&levels), &[], i64::MIN..end_ms) {
            svg.sparkline viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true" { path d=(axes.path(&levels)) {} }
        }
    }
}

fn dated(level: &Level<'_>) -> Markup {
    html! { b { (level.price) } @if level.end_ms.is_some() { " on " } @else { " since " } (time::full(level.start_ms)) }
}

/// Returns the ticks of the time axis.
fn dates(axes: &Axes) -> Markup {
    let ticks = time_axis::ticks(axes.start_ms, axes.end_ms);
    html! {
        g.dates.dense[ticks.len() > TICKS_MAX / 2] {
            @for Tick { at_ms, label } in &ticks {
                @let x = percent(axes.x(*at_ms));
                g { line x1=(x) x2=(x) y2="100%" {} text x=(x) y="100%" dy="1.6em" { (label) } }
            }
        }
    }
}

fn dot(axes: &Axes, level: &Level<'_>, is_lowest: bool) -> Markup {
    html! {
        circle.lowest[is_lowest] cx=(percent(axes.x(level.start_ms))) cy=(percent(axes.y(level.micros))) r=(if is_lowest { 6 } else { 3 }) {
            title { (level.price) }
        }
    }
}

/// Returns the sample of a line in a legend.
fn key_line() -> Markup {
    html! { svg aria-hidden="true" { path d="M0 4H28" {} } }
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
fn gone_spans(steps: &[AmountStep], x: impl Fn(i64) -> f64) -> Vec<Range<f64>> {
    let gone = steps.iter().enumerate().filter(|(_, step)| step.kind == StepKind::Gone);
    gone.map(|(index, step)| x(step.at_ms)..steps.get(index + 1).map_or(100.0, |next| x(next.at_ms))).collect()
}

/// Returns the name of the site for each line.
fn legend(site: &str, others: &[(String, Vec<AmountStep>)]) -> Markup {
    html! {
        ul.keys aria-label="Lines" {
            @for (number, site) in [site].into_iter().chain(others.iter().map(|(site, _)| site.as_str())).enumerate() {
                li.{ "line-" (number) } { (key_line()) (site) }
            }
        }
    }
}

/// Returns a level for each step that has a price in the latest currency. The other steps leave a gap in the line.
fn levels(steps: &[AmountStep]) -> Vec<Level<'_>> {
    let currency = amount_history::latest(steps).map(|price| &price.currency);
    let mut levels: Vec<Level<'_>> = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let price = step.price.as_ref().filter(|price| Some(&price.currency) == currency);
        match price.and_then(|price| Some((price, price.micros()?))) {
            Some((price, micros)) => levels.push(Level {
                start_ms: step.at_ms,
                end_ms: steps.get(index + 1).map(|next| next.at_ms),
                micros,
                price,
                is_sold_out: step.kind == StepKind::SoldOut,
                is_last: index + 1 == steps.len(),
            }),
            None => levels.last_mut().into_iter().for_each(|level| level.is_last = true),
        }
    }
    levels
}

/// Returns the SVG path through the segments. A price holds until the next one, so the line has steps, as in
/// `M0.0 80.0H40.0V20.0H100.0`.
///
/// Segments that start in the same one of the [`COLUMNS`] are merged into a vertical stroke from the highest to the
/// lowest. That limits the length of the path, and keeps the extremes.
fn line(segments: impl Iterator<Item = Segment>) -> String {
    let column = |x: f64| (x / 100.0 * COLUMNS).round();
    let mut path = String::new();
    let mut is_after_gap = true;
    // The top and the bottom of the earlier segments in the present column.
    let mut merged = None::<(f64, f64)>;

    let mut segments = segments.peekable();
    while let Some(Segment { start, end, y, is_last }) = segments.next() {
        let (top, bottom) = merged.take().map_or((y, y), |(top, bottom)| (top.min(y), bottom.max(y)));
        if segments.peek().is_some_and(|next| column(next.start) == column(start)) {
            merged = Some((top, bottom));
            continue;
        }

        path += &if is_after_gap { format!("M{start:.1} {top:.1}") } else { format!("V{top:.1}") };
        if top < bottom {
            path += &format!("V{bottom:.1}V{y:.1}");
        }
        path += &format!("H{end:.1}");
        is_after_gap = is_last;
    }
    path
}

fn list(subject: Subject<'_>, steps: &[AmountStep]) -> Markup {
    html! {
        details {
            summary { (value::capitalized(subject.noun())) "s as a list" }
            dl {
                @for step in steps.iter().rev().take(LISTED_MAX) {
                    dt { (time::full(step.at_ms)) }
                    dd {
                        @match &step.price { Some(price) => (price), None if step.kind == StepKind::Gone => "gone", None => { "no " (subject.noun()) } }
                        @if step.kind == StepKind::SoldOut { ", sold out" }
                    }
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
        let segment = |index: i32| {
            let y = if index == 33_333 { 100.0 } else { f64::from(index % 50) };
            Segment { start: f64::from(index) / 1000.0, end: f64::from(index + 1) / 1000.0, y, is_last: false }
        };

        let path = line((0..100_000).map(segment));
        assert!(path.len() < 30_000 && path.contains("V100.0") && path.ends_with("H100.0"), "{path}");
    }
}
