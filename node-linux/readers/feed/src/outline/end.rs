//! Describes the end of a list, by which a file that has broken off is recognised.

use std::collections::VecDeque;

use symphony_model::lists::outline::ListEnd;

use super::quote;
use crate::{
    cell::Row,
    columns::{key::ItemId, layout::Layout},
    formats::table::Table,
    rows::outcome::{NoItem, Outcome},
    values::money::has_digit,
};

/// The number of last items that are remembered.
const LAST_ITEMS: usize = 5;

/// Follows the lines of a sheet to its end.
#[derive(Default)]
pub(crate) struct EndFinder {
    last_items: VecDeque<ItemId>,
    /// The fewest cells of an item so far.
    width_min: Option<usize>,
    /// The fewest decimal places in the last cell of an item so far. Empty cells and words do not count.
    places_min: Option<usize>,
    end: ListEnd,
}

impl EndFinder {
    /// Takes the next line.
    pub(crate) fn add(&mut self, layout: &Layout, row: &Row, outcome: &Outcome<'_>) {
        let last_cell = row.cell(row.width.saturating_sub(1));
        let places = last_cell.and_then(|cell| decimal_places(&cell.text));
        if row.number == layout.last_row {
            // A file that is cut within its last cell leaves fewer decimal places than any earlier item has, as `12.5` of
            // `12.50`. `None` is less than any `Some`, so this comparison and that of the width are false without an
            // earlier value.
            let lacks_places =
                (last_cell.is_none() || places.is_some()) && Some(places.unwrap_or_default()) < self.places_min;
            // A file may end right after an article number.
            let is_number = matches!(row.cells.as_slice(), [cell] if has_digit(cell) && !cell.text.contains(' '));
            self.end = ListEnd {
                has_footer: matches!(outcome, Err(NoItem::Skipped(_))) && !is_number,
                has_line_end: row.has_line_end,
                is_short: Some(row.width) < self.width_min || lacks_places || row.fault.is_some(),
                ends_in_price: layout.money_cells(row).any(|(column, _)| column + 1 == row.width),
                has_cents: places >= Some(2),
                row: row.number,
                quote: quote(row),
                ..ListEnd::default()
            };
        }

        if let Ok(article) = outcome {
            if self.last_items.len() == LAST_ITEMS {
                self.last_items.pop_front();
            }
            self.last_items.push_back(article.id);
            self.width_min = self.width_min.into_iter().chain([row.width]).min();
            self.places_min = self.places_min.into_iter().chain(places).min();
        }
    }

    pub(crate) fn finish(self, table: &Table) -> ListEnd {
        let item_ids = self.last_items.iter().map(hex::encode).collect();
        ListEnd { is_marked: table.marks_its_end(), item_ids, ..self.end }
    }
}

/// Returns the number of digits after the last separator in a text; none if it has no digit.
fn decimal_places(text: &str) -> Option<usize> {
    let fraction = text.rsplit_once(['.', ',']).map_or("", |(_, fraction)| fraction);
    text.bytes().any(|byte| byte.is_ascii_digit()).then(|| fraction.bytes().take_while(u8::is_ascii_digit).count())
}
