//! Describes the shape of a list, by which [`symphony_model::lists::judge`] compares it with the last one.

pub(crate) mod end;
pub(crate) mod sheets;

use symphony_model::text::fold;

use crate::{cell::Row, refusal::excerpt, values::date, vocabulary::is_unit};

/// Most rows that are shown of a column or a sheet.
pub const EXAMPLES_MAX: usize = 3;

/// Most cells that are shown of a row.
const QUOTED_CELLS_MAX: usize = 6;

/// Returns the words of a name, without its dates. A number stays only as a quantity, as in "from 100 pcs" or "100+".
pub fn stem(name: &str) -> String {
    let name = fold(name).replace('+', " pcs ");
    let tokens: Vec<_> = date::words_and_numbers(&name).collect();
    let is_kept = |(at, token): &(usize, &&str)| match token.parse::<u64>() {
        Ok(2001..2100) => false,
        Ok(_) => tokens.get(at + 1).is_some_and(|next| is_unit(next)),
        Err(_) => !date::is_calendar_word(token),
    };
    tokens.iter().enumerate().filter(is_kept).map(|(_, token)| *token).collect::<Vec<_>>().join(" ")
}

/// Returns the start of a row, for a person.
fn quote(row: &Row) -> String {
    row.filled().take(QUOTED_CELLS_MAX).map(|(_, cell)| excerpt(&cell.text)).collect::<Vec<_>>().join(" | ")
}
