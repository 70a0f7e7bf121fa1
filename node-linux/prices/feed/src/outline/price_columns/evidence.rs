//! Notes the facts about a column: its use, the words of its heading, and its amounts beside the prices. Nothing here decides.

use std::ops::RangeInclusive;

use symphony_feed::{
    cell::Row,
    columns::{layout::Layout, roles, sample::Counts},
    outline::stem,
    values::money::amount_of,
    vocabulary::{hint::Hint, money_heading::MoneyHeading, words::words},
};

use crate::{
    columns::price_choice::PriceChoice,
    vocabulary::{DISCOUNT, sentence::is_about_sale},
};

/// The ratios to the price at which whole numbers under an unknown heading are taken for prices.
const NEAR: RangeInclusive<f64> = 0.5..=2.0;

/// The ratio to the price below which amounts are something else, such as a volume of 0.11 beside a price of 25.50.
const RATIO_MIN: f64 = 0.1;

/// Fewest rows that show how a column relates to the price.
const RATIOS_MIN: usize = 3;

/// Longest heading that may be a code, such as that of a country, in characters.
const CODE_LEN_MAX: usize = 3;

/// The facts about one column.
pub(super) struct Evidence {
    pub(super) column: usize,
    /// Whether it gives the price of some rows.
    pub(super) is_read: bool,
    /// Whether it has a role, is a part of the key, or has the unit of the price.
    pub(super) is_taken: bool,
    /// Whether the search for the headings has considered it for any role.
    pub(super) is_candidate: bool,
    /// Whether that search has gone by its cells or by single words.
    pub(super) is_inferred: bool,
    pub(super) heading: HeadingFacts,
    pub(super) cells: CellFacts,
}

/// What a heading says.
pub(super) struct HeadingFacts {
    /// Its words without dates; none if the column has no heading.
    pub(super) stem: Option<String>,
    /// Its meaning, if it is known as a heading of money: "Dealer price net".
    pub(super) meaning: Option<MoneyHeading>,
    /// "Discount"
    pub(super) names_discount: bool,
    /// Whether one of its words means "price": "Hinta".
    pub(super) has_price_word: bool,
    /// "Promo"
    pub(super) names_sale: bool,
    /// Whether it names neither a role nor another subject: "Zone 2", but not "Weight".
    pub(super) is_unknown: bool,
    /// "DE"
    pub(super) is_code: bool,
}

/// What the cells of a column show.
pub(super) struct CellFacts {
    /// Whether most are amounts, and not all 0.
    pub(super) has_amounts: bool,
    /// Whether one has a digit and is not 0.
    pub(super) has_values: bool,
    /// Whether an amount is above 3, and no date of a spreadsheet.
    pub(super) has_large_amounts: bool,
    /// Whether the amounts are written like money, or lie near the prices.
    pub(super) resemble_prices: bool,
    /// Whether the amounts of the first rows equal the prices.
    pub(super) are_copy: bool,
    /// See [`symphony_model::lists::outline::AmountSource::is_higher`].
    pub(super) is_higher: Option<bool>,
}

/// Returns the facts about some `columns`, apart from those with a clear other purpose, such as the name.
///
/// `rows` are the first ones below the headings.
pub(super) fn gather(
    layout: &Layout,
    choice: &PriceChoice,
    rows: &[&Row],
    columns: impl Iterator<Item = usize>,
) -> Vec<Evidence> {
    let Layout { headings, sample, roles, key, .. } = layout;
    let discounts: Vec<_> = roles::find_all(&headings.row, DISCOUNT).collect();
    let taken: Vec<_> = roles.values().copied().chain(key.columns()).chain(choice.unit).collect();
    let is_read = |column| choice.columns().any(|read| read == column);
    let has_other_purpose =
        |column| taken.contains(&column) && headings.candidates.contains(column) && !is_read(column);
    let evidence = |column| Evidence {
        column,
        is_read: is_read(column),
        is_taken: taken.contains(&column),
        is_candidate: headings.candidates.contains(column),
        is_inferred: headings.is_inferred(column),
        heading: HeadingFacts::new(headings.text(column), discounts.contains(&column)),
        cells: CellFacts::new(sample.counts(column), &ratios(rows, column, choice.column)),
    };
    columns.filter(|column| !has_other_purpose(*column)).map(evidence).collect()
}

pub(super) fn count_unequal(ratios: &[f64]) -> usize {
    ratios.iter().filter(|ratio| (*ratio - 1.0).abs() >= f64::EPSILON).count()
}

impl HeadingFacts {
    fn new(heading: &str, names_discount: bool) -> Self {
        let stem = stem(heading);
        // The stem has no months. "Jan" is also a kind of barcode.
        let names_no_subject = matches!(Hint::from_heading(&stem), Hint::Amount | Hint::Unknown);
        Self {
            stem: (!heading.is_empty()).then_some(stem),
            meaning: MoneyHeading::parse(heading),
            names_discount,
            has_price_word: Hint::from_heading(heading) == Hint::Price,
            names_sale: is_about_sale(&words(heading)),
            is_unknown: names_no_subject && roles::role_of(heading).is_none(),
            is_code: (1..=CODE_LEN_MAX).contains(&heading.len()) && heading.is_ascii(),
        }
    }
}

impl CellFacts {
    fn new(counts: Counts, ratios: &[f64]) -> Self {
        let near = ratios.iter().filter(|ratio| NEAR.contains(ratio)).count();
        let are_near = near >= RATIOS_MIN && 10 * near >= 9 * ratios.len();
        let are_tiny = 2 * ratios.iter().filter(|ratio| **ratio < RATIO_MIN).count() > ratios.len();
        let are_written_as_money = 2 * counts.cents.max(counts.with_currency) > counts.filled;
        Self {
            has_amounts: counts.has_amounts(),
            has_values: counts.with_digit > counts.zeros,
            has_large_amounts: counts.large > counts.serial_days,
            resemble_prices: counts.has_amounts() && (are_near || (are_written_as_money && !are_tiny)),
            are_copy: !ratios.is_empty() && count_unequal(ratios) == 0,
            is_higher: match ratios.len() {
                RATIOS_MIN.. if ratios.iter().all(|ratio| *ratio > 1.0) => Some(true),
                RATIOS_MIN.. if ratios.iter().all(|ratio| *ratio < 1.0) => Some(false),
                _ => None,
            },
        }
    }
}

/// Returns the amounts of a column divided by the prices.
fn ratios(rows: &[&Row], column: usize, price_column: usize) -> Vec<f64> {
    let amount = |row: &Row, column| Some(amount_of(row.cell(column)?)?.amount.approximate()).filter(|it| *it > 0.0);
    rows.iter().filter_map(|row| Some(amount(row, column)? / amount(row, price_column)?)).collect()
}
