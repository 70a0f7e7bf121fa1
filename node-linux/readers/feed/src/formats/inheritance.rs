//! Decides which values of a product its variant has, in XML and in JSON.

use symphony_model::feed::ColumnRole;

use super::names;
use crate::{
    cell::Cell,
    columns::roles::role_of,
    values::money::has_digit,
    vocabulary::{QUANTITY, compact, is_in},
};

/// What a column is about. A variant's value replaces those of the product about the same thing, under any heading.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Topic {
    Price,
    Stock,
    /// The stock, or the size of a pack.
    Quantity,
    Other,
}

impl Topic {
    /// Returns the topic of a heading. This is too slow to do for each row.
    pub(super) fn from_heading(heading: &str) -> Self {
        if names::is_amount(&names::plain(heading)) {
            Self::Price
        } else if role_of(heading) != Some(ColumnRole::Availability) {
            Self::Other
        } else if is_in(QUANTITY, &compact(heading)) {
            Self::Quantity
        } else {
            Self::Stock
        }
    }

    fn states_stock(self, cell: &Cell) -> bool {
        match self {
            Self::Stock => !cell.text.is_empty(),
            // No pack has the size 0.
            Self::Quantity => cell.text == "0",
            Self::Price | Self::Other => false,
        }
    }
}

/// Returns the cells of a product, overlaid with those of its variant. `Column` is a heading or its number.
pub(super) fn inherit<Column: PartialEq>(
    product: Vec<(Column, Cell)>,
    variant: Vec<(Column, Cell)>,
    topic_of: impl Fn(&Column) -> Topic,
) -> Vec<(Column, Cell)> {
    if product.is_empty() {
        return variant;
    }

    let has_own_price = variant.iter().any(|(column, cell)| topic_of(column) == Topic::Price && !cell.text.is_empty());
    let own_stock = variant.iter().filter(|(column, cell)| topic_of(column).states_stock(cell));
    let own_stock: Vec<_> = own_stock.map(|(_, cell)| cell).collect();
    let inherited = |(column, cell): (Column, Cell)| match topic_of(&column) {
        // A variant with a price of its own does not have the sale price of its product.
        Topic::Price if has_own_price && !cell.text.is_empty() => None,
        // The stock may be read from the column of the product. So that column gets the stock of the variant: a count
        // replaces a count, and a flag such as "yes" a flag. If the variant has none of that kind, the cell is dropped.
        Topic::Stock | Topic::Quantity if !own_stock.is_empty() => {
            let alike = own_stock.iter().find(|own| has_digit(own) == has_digit(&cell))?;
            Some((column, Cell::clone(alike)))
        }
        _ => Some((column, cell)),
    };
    let mut row: Vec<_> = product.into_iter().filter_map(inherited).collect();

    for (column, cell) in variant {
        match row.iter_mut().find(|(inherited, _)| *inherited == column) {
            None => row.push((column, cell)),
            Some(_) if cell.text.is_empty() => {}
            Some((_, inherited)) => *inherited = cell,
        }
    }
    row
}
