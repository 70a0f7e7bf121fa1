//! Describes the columns that have or may have prices, beside the one that is read.

use std::ops::RangeInclusive;

use symphony_model::feed::{ColumnRole, FeedSettings};
use symphony_model::lists::outline::{PriceSource, Standing};

use super::{EXAMPLES_MAX, stem};
use crate::{
    cell::Row,
    columns::{layout::Layout, lines, price_choice::PriceChoice, roles},
    refusal::{excerpt, quoted},
    remarks::Remarks,
    values::price::amount_of,
    vocabulary::{
        DISCOUNT,
        hint::Hint,
        price_heading::{HeadingNumber, PriceHeading, PriceKind, Tax, is_about_sale, words},
    },
};

/// The ratios to the price at which whole numbers under an unknown heading are taken for prices.
const NEAR: RangeInclusive<f64> = 0.5..=2.0;

/// The ratio to the price below which amounts are something else, such as a volume of 0.11 beside a price of 25.50.
const RATIO_MIN: f64 = 0.1;

/// Fewest rows that show how a column relates to the price.
const RATIOS_MIN: usize = 3;

/// Longest heading that may be a code, such as that of a country, in characters.
const CODE_LEN_MAX: usize = 3;

/// Returns the columns of the first block, the chosen one first. Warns if that is a guess among equals.
pub(crate) fn describe(
    layout: &Layout,
    first_rows: &[Row],
    settings: &FeedSettings,
    remarks: &mut Remarks,
) -> Vec<PriceSource> {
    let Some(choice) = &layout.price else { return Vec::new() };
    let headings = &layout.headings;
    let rows = first_rows.iter().filter(|row| row.number > headings.row.number).collect();
    let discounts = roles::find_all(&headings.row, DISCOUNT).collect();
    let columns = PriceColumns { layout, choice, rows, discounts };
    let width = lines::blocks(headings).get(1).copied().unwrap_or(headings.width);
    let others: Vec<_> = headings.columns().filter(|column| *column < width && *column != choice.column).collect();

    let is_guess = headings.is_inferred(choice.column) || columns.has_code(choice.column);
    let equals: Vec<_> =
        others.iter().filter(|it| is_guess && columns.is_equal(**it)).map(|it| headings.setting(*it)).collect();
    if !equals.is_empty() && !settings.columns.contains_key(&ColumnRole::Price) {
        remarks.warn(format!(
            "the price is read from column {}, but may as well be in {}: `columns.price` confirms or changes that",
            headings.name_of(choice.column),
            quoted(equals)
        ));
    }
    [choice.column].into_iter().chain(others).filter_map(|column| columns.source(column)).collect()
}

struct PriceColumns<'a> {
    layout: &'a Layout,
    choice: &'a PriceChoice,
    /// The first rows below the headings.
    rows: Vec<&'a Row>,
    /// The columns whose heading names a discount.
    discounts: Vec<usize>,
}

impl PriceColumns<'_> {
    fn source(&self, column: usize) -> Option<PriceSource> {
        let standing = self.standing(column)?;
        let name = self.layout.headings.setting(column);
        let ratios = self.ratios(column);
        let is_higher = match ratios.len() {
            RATIOS_MIN.. if ratios.iter().all(|ratio| *ratio > 1.0) => Some(true),
            RATIOS_MIN.. if ratios.iter().all(|ratio| *ratio < 1.0) => Some(false),
            _ => None,
        };
        let mut examples: Vec<_> =
            self.rows.iter().filter_map(|row| self.example(row, column)).take(EXAMPLES_MAX).collect();

        // The sample has more rows, but only their amounts, and only in the columns that may be the price.
        let unequal = count_unequal(&self.layout.sample.ratios(column, self.choice.column));
        let differs_further_down = standing == Standing::Copy && unequal > 0;
        if differs_further_down {
            examples =
                vec![format!("The first rows have the same price under {name:?}. Later rows with another: {unequal}")];
        }
        Some(PriceSource { stem: stem(&name), name, standing, differs_further_down, is_higher, examples })
    }

    /// Returns none for a column that is not about prices.
    fn standing(&self, column: usize) -> Option<Standing> {
        let Self { layout: Layout { headings, sample, roles, key, .. }, choice, .. } = self;
        if [Some(choice.column), choice.sale, choice.fallback].contains(&Some(column)) {
            return Some(Standing::Read);
        }
        if roles.values().copied().chain(key.columns()).chain(choice.unit).any(|taken| taken == column) {
            return None;
        }

        let heading = headings.text(column);
        let own_heading = headings.text(choice.column);
        let counts = sample.counts(column);
        if self.discounts.contains(&column) {
            return Some(if counts.with_digit > counts.zeros { Standing::Unclear } else { Standing::Empty });
        }
        let standing = match PriceHeading::parse(heading) {
            _ if !heading.is_empty() && stem(heading) == stem(own_heading) => Standing::Rival,
            Some(meaning) => by_meaning(&meaning, PriceHeading::parse(own_heading)),
            None if Hint::from_heading(heading) == Hint::Price => Standing::Unclear,
            None if is_about_sale(&words(heading)) && counts.large > counts.serial_days => Standing::Unclear,
            None if self.looks_like_prices(column) => Standing::Unclear,
            None => return None,
        };
        let ratios = self.ratios(column);
        let is_copy = !ratios.is_empty() && count_unequal(&ratios) == 0;
        Some(match standing {
            _ if !counts.has_prices() => Standing::Empty,
            Standing::Rival | Standing::Unclear if is_copy => Standing::Copy,
            _ => standing,
        })
    }

    /// Returns whether a column that the choice has not considered has prices like those of the chosen one.
    fn is_equal(&self, column: usize) -> bool {
        let Layout { headings, sample, .. } = self.layout;
        let is_sibling =
            self.has_code(column) && self.has_code(self.choice.column) && sample.counts(column).has_prices();
        let is_alike = headings.is_inferred(self.choice.column) && self.looks_like_prices(column);
        let has_money = headings.is_inferred(self.choice.column) || self.looks_like_prices(column);
        !headings.candidates.contains(column) && self.is_unknown(column) && (is_alike || (is_sibling && has_money))
    }

    fn looks_like_prices(&self, column: usize) -> bool {
        let counts = self.layout.sample.counts(column);
        let ratios = self.ratios(column);
        let near = ratios.iter().filter(|ratio| NEAR.contains(ratio)).count();
        let is_near = near >= RATIOS_MIN && 10 * near >= 9 * ratios.len();
        let is_tiny = 2 * ratios.iter().filter(|ratio| **ratio < RATIO_MIN).count() > ratios.len();
        let has_money = 2 * counts.cents.max(counts.with_currency) > counts.filled && !is_tiny;
        self.is_unknown(column) && counts.has_prices() && (has_money || is_near)
    }

    fn is_unknown(&self, column: usize) -> bool {
        let heading = self.layout.headings.text(column);
        // "Jan" is also a kind of barcode.
        let undated = stem(heading);
        matches!(Hint::from_heading(&undated), Hint::Amount | Hint::Unknown) && roles::role_of(heading).is_none()
    }

    fn has_code(&self, column: usize) -> bool {
        let heading = self.layout.headings.text(column);
        (1..=CODE_LEN_MAX).contains(&heading.len()) && heading.is_ascii()
    }

    /// Returns the amounts of a column divided by the prices.
    fn ratios(&self, column: usize) -> Vec<f64> {
        let amount =
            |row: &Row, column| Some(amount_of(row.cell(column)?)?.amount.approximate()).filter(|it| *it > 0.0);
        self.rows.iter().filter_map(|row| Some(amount(row, column)? / amount(row, self.choice.column)?)).collect()
    }

    fn example(&self, row: &Row, column: usize) -> Option<String> {
        let label = self.layout.cell(row, ColumnRole::Name).or(row.cell(self.layout.key.first()))?;
        let [label, own, other] =
            [label, row.cell(self.choice.column)?, row.cell(column)?].map(|cell| excerpt(&cell.text));
        let heading = self.layout.headings.setting(column);
        (own != other)
            .then(|| format!("Row {}: {label:?} is read at {own}, and has {other} under {heading:?}", row.number))
    }
}

fn count_unequal(ratios: &[f64]) -> usize {
    ratios.iter().filter(|ratio| (*ratio - 1.0).abs() >= f64::EPSILON).count()
}

/// Returns how a column with a known heading relates to the chosen one.
fn by_meaning(other: &PriceHeading, chosen: Option<PriceHeading>) -> Standing {
    let chosen = chosen.unwrap_or(PriceHeading::UNKNOWN);
    let is_for_others =
        matches!(other.kind, PriceKind::Selling | PriceKind::List | PriceKind::Measure | PriceKind::Recommended)
            && other.kind > chosen.kind;
    let adds_tax = other.kind >= chosen.kind && other.tax == Tax::Gross && chosen.tax != Tax::Gross;
    let has_number = other.number != HeadingNumber::Absent;

    if other.kind == PriceKind::Sale || (other.is_new && !is_for_others) {
        Standing::Rival
    } else if other.kind == PriceKind::List && is_for_others && (other.is_new || has_number) {
        // "List price 2027" may follow "Price".
        Standing::Unclear
    } else if is_for_others || adds_tax {
        Standing::Minor
    } else if other.is_vague || other.kind > chosen.kind || (other.sign.is_some() && other.sign != chosen.sign) {
        Standing::Unclear
    } else {
        Standing::Rival
    }
}
