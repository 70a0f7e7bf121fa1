//! Describes the columns that have or may have prices, beside the one that is read.
//!
//! There are three stages, and none looks back at a later one:
//!
//! 1. `evidence` notes what the heading of each column says, and what its cells show. Neither depends on the other.
//! 2. `standing` decides from that evidence alone how a column relates to the price.
//! 3. This file writes the result down, with examples.

mod evidence;
mod standing;

use symphony_feed::{
    cell::Row,
    columns::layout::Layout,
    excerpt,
    outline::{EXAMPLES_MAX, stem},
    quoted,
    remarks::Remarks,
};
use symphony_model::{
    feed::{ColumnRole, FeedSettings},
    lists::outline::{AmountSource, Standing},
};

use self::evidence::{Evidence, count_unequal};
use crate::columns::price_choice::PriceChoice;

/// Returns the columns of the first block, the chosen one first. Warns if that is a guess among equals.
pub(crate) fn describe(
    layout: &Layout,
    choice: &PriceChoice,
    first_rows: &[Row],
    settings: &FeedSettings,
    remarks: &mut Remarks,
) -> Vec<AmountSource> {
    let headings = &layout.headings;
    let rows: Vec<_> = first_rows.iter().filter(|row| row.number > headings.row.number).collect();
    let width = layout.block_len.unwrap_or(headings.width);
    let others = headings.columns().filter(|column| *column < width && *column != choice.column);
    let columns = evidence::gather(layout, choice, &rows, [choice.column].into_iter().chain(others));
    let Some((price, others)) = columns.split_first() else { return Vec::new() };

    let equals: Vec<_> = others.iter().filter(|other| standing::is_equally_likely(other, price)).collect();
    if !equals.is_empty() && !settings.columns.contains_key(&ColumnRole::Price) {
        remarks.warn(format!(
            "the price is read from column {}, but may as well be in {}: `columns.price` confirms or changes that",
            headings.name_of(choice.column),
            quoted(equals.iter().map(|other| headings.setting(other.column)))
        ));
    }

    columns.iter().filter_map(|column| source(layout, &rows, column, price)).collect()
}

/// Describes the column `other`, which may also be the price itself. Returns none if it is not about prices.
fn source(layout: &Layout, rows: &[&Row], other: &Evidence, price: &Evidence) -> Option<AmountSource> {
    let standing = standing::decide(other, price)?;
    let name = layout.headings.setting(other.column);

    // The sample has more rows, but only their amounts, and only in the columns that may be the price.
    let unequal = count_unequal(&layout.sample.ratios(other.column, price.column));
    let differs_further_down = standing == Standing::Copy && unequal > 0;
    let examples = if differs_further_down {
        vec![format!("The first rows have the same price under {name:?}. Later rows with another: {unequal}")]
    } else {
        rows.iter().filter_map(|row| example(layout, row, other.column, price.column)).take(EXAMPLES_MAX).collect()
    };
    Some(AmountSource {
        stem: stem(&name),
        name,
        standing,
        differs_further_down,
        is_higher: other.cells.is_higher,
        examples,
    })
}

fn example(layout: &Layout, row: &Row, column: usize, price_column: usize) -> Option<String> {
    let label = layout.cell(row, ColumnRole::Name).or(row.cell(layout.key.first()))?;
    let [label, own, other] = [label, row.cell(price_column)?, row.cell(column)?].map(|cell| excerpt(&cell.text));
    let heading = layout.headings.setting(column);
    (own != other).then(|| format!("Row {}: {label:?} is read at {own}, and has {other} under {heading:?}", row.number))
}
