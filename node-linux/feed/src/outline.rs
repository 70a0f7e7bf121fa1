//! Describes the shape of a list, by which [`symphony_model::feed::judge`] compares it with the last one.

pub(crate) mod end;
pub(crate) mod price_columns;
pub(crate) mod sheets;
pub(crate) mod terms;

use symphony_model::text::fold;

use crate::{cell::Row, refusal::excerpt, values::date::month_named};

/// Most rows that are shown of a column or a sheet.
const EXAMPLES_MAX: usize = 3;

/// Most cells that are shown of a row.
const QUOTED_CELLS_MAX: usize = 6;

/// Returns the words of a name, without its numbers and months.
fn stem(name: &str) -> String {
    let name = fold(name);
    let words = name.split(|char: char| !char.is_alphabetic());
    words.filter(|word| !word.is_empty() && month_named(word).is_none()).collect::<Vec<_>>().join(" ")
}

/// Returns the start of a row, for a person.
fn quote(row: &Row) -> String {
    row.filled().take(QUOTED_CELLS_MAX).map(|(_, cell)| excerpt(&cell.text)).collect::<Vec<_>>().join(" | ")
}
