//! The charts of an item's numbers other than its price. They are drawn from its changes.
//!
//! The latest changes usually show which numbers get a chart. Only those are read of the earlier changes.

use maud::{Markup, html};
use serde_json::Value;
use symphony_model::{
    change::step::AmountStep,
    change::{Change, ChangeQuery},
    item::{
        Money,
        kind::{CROSSED_OUT_PRICE, PRICE},
        nested,
    },
    listing::ListedItem,
    number::NumberColumns,
};
use symphony_store::{DatabaseError, Store};

use super::{
    amount_history::{self, Move},
    chart::{Chart, ChartView, OtherLines, Subject},
    items,
};
use crate::ui::widgets::{fields, value};

/// Most changes that are read for the charts. A sensor that changes each minute has as many in a week.
const CHANGES_MAX: usize = 10_000;

/// The latest changes, which tell the numbers that an item has lost. They are read whole.
const LATEST_LEN: u32 = 200;

/// Most numbers of an item that can have a chart, and most charts on a page.
const NUMBERS_MAX: usize = 50;
const CHARTS_MAX: usize = 4;

/// The magnitudes that a chart draws as they are. A chart counts in millionths, so others are scaled by a power of ten:
/// 0.00025 is drawn as 2.5 with the unit `× 10^-4`.
const PLAIN_SIZES: std::ops::Range<f64> = 1e-2..1e12;

/// The numbers of an item over time.
pub(super) struct Numbers {
    /// The paths of all numbers.
    paths: Vec<String>,
    drawn: Vec<Series>,
    /// Whether earlier changes were left out.
    is_cut: bool,
}

/// The history of one number.
struct Series {
    path: String,
    /// The amounts are the numbers.
    steps: Vec<AmountStep>,
}

/// The values of one number, while the changes are read from the latest to the first.
struct Readings {
    path: String,
    present: Option<Reading>,
    moves: Vec<Move<Reading>>,
}

#[derive(Clone, PartialEq)]
enum Reading {
    Plain(f64),
    Money(Money),
}

impl Numbers {
    /// Reads the histories of the numbers that an item has, or has had in its latest changes. The chart is that of the
    /// `chosen` number, or else there is one for each of the first numbers that have changed.
    pub(super) async fn read(
        database: &Store,
        row: &ListedItem,
        is_offer: bool,
        chosen: Option<&str>,
    ) -> Result<Self, DatabaseError> {
        let item = &row.stored.item;
        let query = ChangeQuery { item: Some(item.id.clone()), limit: Some(LATEST_LEN), ..ChangeQuery::default() };
        let latest = database.history(&query).await?;
        let last_list = database.last_list(&item.site).await?;
        let columns = &last_list.and_then(|list| list.reading.numbers).unwrap_or_default();

        let mut readings = present_readings(row, &latest.rows, columns);
        let paths = readings.iter().map(|readings| readings.path.clone()).collect();
        for readings in &mut readings {
            latest.rows.iter().for_each(|change| readings.add_earlier(change, columns));
        }
        keep_candidates(&mut readings, row, chosen);

        let mut is_cut = false;
        if latest.next.is_some() && !readings.is_empty() {
            let len_max = CHANGES_MAX - latest.rows.len();
            let query = ChangeQuery { cursor: latest.next, ..query };
            is_cut = add_earlier(database, query, len_max, &mut readings, columns).await?;
        }

        let is_drawn = |series: &Series| chosen.map_or_else(|| series.has_changed(), |path| series.path == path);
        let mut drawn: Vec<_> = readings.iter().map(|it| it.series(row)).filter(is_drawn).take(CHARTS_MAX).collect();
        // The constant numbers of an offer are article numbers and the like.
        if drawn.is_empty() && !is_offer {
            drawn.extend(readings.first().map(|first| first.series(row)));
        }
        Ok(Self { paths, drawn, is_cut })
    }

    /// Returns the charts, and links to those of the other numbers. See [`Chart::end_ms`].
    pub(super) fn render(&self, id: &str, view: &ChartView, end_ms: Option<i64>, now_ms: i64) -> Markup {
        if self.drawn.is_empty() {
            return html! {};
        }

        let page = &items::item_url(id);
        let no_lines = &OtherLines::default();
        let is_drawn = |path: &String| self.drawn.iter().any(|series| series.path == *path);
        let others: Vec<_> = self.paths.iter().filter(|path| !is_drawn(path)).collect();
        html! {
            div #numbers {
                @for Series { path, steps } in &self.drawn {
                    @let subject = Subject::Number(&fields::label(path));
                    (Chart { subject, source: "", steps, others: no_lines, target: None, usual: None, page, view, end_ms }.render(now_ms))
                }
                @if self.is_cut { p.legend { "The charts have the latest " (value::count(CHANGES_MAX as u64)) " changes." } }
                @if !others.is_empty() {
                    p.action {
                        "Other charts: "
                        @for (place, path) in others.into_iter().enumerate() {
                            @if place > 0 { ", " }
                            a href={ (ChartView { field: Some(path.clone()), ..view.clone() }.url(page)) "#numbers" } { (fields::label(path)) }
                        }
                    }
                }
            }
        }
    }
}

impl Series {
    fn has_changed(&self) -> bool {
        let mut numbers = self.steps.iter().filter_map(|step| step.price.as_ref());
        numbers.next().is_some_and(|first| numbers.any(|other| other != first))
    }
}

impl Readings {
    fn add_earlier(&mut self, change: &Change, columns: &NumberColumns) {
        let path = &self.path;
        // A change has only the fields that differ.
        let unchanged = self.moves.last().map_or(&self.present, |later| &later.old);
        let [old, new] =
            match change.values.field(path).and_then(|field| Some((field, change.values.number(path, columns)?))) {
                Some((field, number)) => [Reading::new(field.old, number.old), Reading::new(field.new, number.new)],
                None => [unchanged.clone(), unchanged.clone()],
            };
        // The change of a row that has returned does not tell its number. So the later changes that have no number get this
        // one.
        for later in
            self.moves.iter_mut().rev().take_while(|later| new.is_some() && later.old.is_none() && later.new.is_none())
        {
            later.old.clone_from(&new);
            later.new.clone_from(&new);
        }

        // A number that stays the same through thousands of changes needs only the earliest of them.
        let earlier = Move::new(change, old, new);
        self.moves.pop_if(|later| later.continues(&earlier));
        self.moves.push(earlier);
    }

    fn series(&self, row: &ListedItem) -> Series {
        let all = self.moves.iter().flat_map(|it| [&it.old, &it.new]).chain([&self.present]).flatten();
        let exponent = exponent(all.filter_map(Reading::plain_size).fold(0.0, f64::max));
        let amount = |reading: &Reading| match reading {
            Reading::Plain(number) => as_amount(*number, exponent),
            Reading::Money(money) => money.clone(),
        };
        let steps = amount_history::steps(row, self.present.as_ref().map(amount), &self.moves, amount);
        Series { path: self.path.clone(), steps }
    }
}

impl Reading {
    /// Takes a value, and the number that it means.
    fn new(value: Option<&Value>, number: Option<f64>) -> Option<Self> {
        value.and_then(Money::of).map(Self::Money).or_else(|| number.map(Self::Plain))
    }

    fn plain_size(&self) -> Option<f64> {
        match self {
            Self::Plain(number) => Some(number.abs()),
            Self::Money(_) => None,
        }
    }
}

/// Returns the numbers of an item, and those that it has lost in its `latest` changes. Its prices are left out.
fn present_readings(row: &ListedItem, latest: &[Change], columns: &NumberColumns) -> Vec<Readings> {
    let item = &row.stored.item;
    let changed = latest.iter().flat_map(|change| &change.values.fields);
    let earlier = changed.filter_map(|(name, field)| Some((name.as_str(), field.old.as_ref()?)));
    let price_field = item.price().map(|(name, _)| name);
    let is_price = |name: &str| Some(name) == price_field || [PRICE, CROSSED_OUT_PRICE].contains(&name);

    let fields = earlier.chain(item.values()).filter(|(name, value)| !(is_price(name) && value.is_object()));
    let paths = nested::numbers(fields, columns).into_keys().take(NUMBERS_MAX);
    let readings = |path: String| {
        let value = nested::get(item, &path);
        let number = value.and_then(|value| columns.number(&path, value));
        Readings { path, present: Reading::new(value, number), moves: Vec::new() }
    };
    let mut readings: Vec<_> = paths.map(readings).collect();
    // The columns of numbers of a list come first (`false` sorts first), before other fields with digits, such as its key.
    readings.sort_by_key(|readings| !columns.0.contains_key(&readings.path));
    readings
}

/// Keeps the numbers that may get a chart: the `chosen` one, or else those up to the last chart. Earlier changes can only
/// show that more of them have changed.
fn keep_candidates(readings: &mut Vec<Readings>, row: &ListedItem, chosen: Option<&str>) {
    match chosen {
        Some(path) if readings.iter().any(|it| it.path == path) => readings.retain(|it| it.path == path),
        Some(_) => readings.truncate(1),
        None => {
            let mut changed = readings.iter().enumerate().filter(|(_, it)| it.series(row).has_changed());
            if let Some((last, _)) = changed.nth(CHARTS_MAX - 1) {
                readings.truncate(last + 1);
            }
        }
    }
}

/// Adds the changes of a query to the readings, but no more than `len_max`. Returns whether some were left out.
async fn add_earlier(
    database: &Store,
    query: ChangeQuery,
    len_max: usize,
    readings: &mut [Readings],
    columns: &NumberColumns,
) -> Result<bool, DatabaseError> {
    let names = readings.iter().flat_map(|it| nested::splits(&it.path));
    let names: Vec<_> = names.map(|(name, _)| name.to_owned()).collect();

    let mut scan = database.scan_changes(query)?;
    let mut count = 0;
    while let Some(batch) = scan.next().await? {
        for change in batch {
            if count == len_max {
                return Ok(true);
            }
            let change = change.parse_excerpt(|name, _| names.iter().any(|wanted| wanted == name))?;
            readings.iter_mut().for_each(|readings| readings.add_earlier(&change, columns));
            count += 1;
        }
    }
    Ok(false)
}

/// Returns the power of ten in which numbers up to this size are drawn.
fn exponent(largest: f64) -> i32 {
    if largest.is_normal() && !PLAIN_SIZES.contains(&largest) { largest.log10().floor() as i32 } else { 0 }
}

/// Returns a number as an amount whose unit is the power of ten, so that the chart of prices can draw it.
fn as_amount(number: f64, exponent: i32) -> Money {
    if exponent == 0 {
        return Money { amount: number.to_string(), currency: String::new() };
    }
    let amount = format!("{:.6}", number / 10_f64.powi(exponent));
    Money {
        amount: amount.trim_end_matches('0').trim_end_matches('.').to_owned(),
        currency: format!("× 10^{exponent}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_of_any_size_can_be_drawn() {
        for (number, shown) in
            [(-21.5, "-21.5"), (0.0, "0"), (2.5e-9, "2.5\u{a0}× 10^-9"), (-4e300, "-4\u{a0}× 10^300")]
        {
            let amount = as_amount(number, exponent(f64::abs(number)));
            assert_eq!(amount.to_string(), shown);
            assert!(amount.micros().is_some(), "{number}");
        }
    }
}
