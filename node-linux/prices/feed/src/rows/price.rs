//! Reads the price of a row, for one piece.
//!
//! The sale price, the usual price and its fallback are tried in this order. A cell gives way to the next if it is empty or
//! struck out. So does a sale price that is 0, on request, or outside its dates. But a usual price that is 0 or on request
//! means that the row has none.

use symphony_extract::locale::Sign;
use symphony_feed::{
    cell::{Cell, CellProblem, NOT_COMPUTED, Row},
    columns::{dates::Validity, layout::Layout},
    excerpt,
    rows::article::{Article, Field},
    values::{
        currency,
        money::{Unit, amount_of, sign_of},
    },
    vocabulary::money_heading::{
        scale::Scale,
        suffix::{pieces_of_unit, starts_suffix},
    },
};
use symphony_model::{feed::ColumnRole, item::Money};

use crate::{
    columns::{price_choice::PriceChoice, sale_dates::SaleDates},
    doubts,
    price_cell::{Price, PriceColumn, has_unclear_label},
};

/// The field for the unit that follows a price in its cell.
pub(crate) const UNIT_FIELD: &str = "price_per";

/// How the prices of a sheet are read.
pub(crate) struct PriceReader {
    pub(crate) choice: PriceChoice,
    pub(crate) cells: PriceColumn,
    pub(crate) sale: SaleDates,
    /// The columns that may name the currency of the price, but are not used for that.
    pub(crate) possible_currencies: Vec<usize>,
}

/// A price, and where it stands.
struct FoundPrice<'r> {
    column: usize,
    cell: &'r Cell,
    price: Price<'r>,
}

impl PriceReader {
    /// Adds the fields `price` and `price_per` to an article, with the doubts about them.
    pub(super) fn read_fields<'r>(
        &self,
        layout: &Layout,
        row: &'r Row,
        article: &mut Article<'r>,
    ) -> Result<(), CellProblem> {
        let found = self.find(layout, row)?;
        article.doubt_if(self.has_unclear_sale(layout, row), doubts::SALE_DATES);
        let Some(FoundPrice { column, cell, price }) = found else {
            article.doubts.push(doubts::NO_PRICE);
            return Ok(());
        };

        article.doubt_if(self.names_other_currency(row, &price.money), doubts::OTHER_CURRENCY);
        article.doubt_if(self.cells.has_rare_separator(cell), doubts::SEPARATOR);
        article.doubt_if(!price.is_certain, doubts::CURRENCY);
        article.doubt_if(price.is_rounded, doubts::ROUNDED);
        article.doubt_if(!self.choice.is_scale_set && has_unclear_label(cell), doubts::LABEL);
        article.doubt_if(self.has_bulk_unit(layout, row), doubts::BULK);
        article.doubt_if(self.choice.fallback == Some(column), doubts::OTHER_PRICE);

        if let Some(Unit { text: unit, divisor: 1 }) = price.unit {
            article.fields.insert(UNIT_FIELD, Field::Text(unit.into()));
        }
        article.fields.insert("price", Field::Money(price.money));
        Ok(())
    }

    /// Returns the price of a row that is no item, if it has one that can be read.
    pub(super) fn amount(&self, layout: &Layout, row: &Row) -> Option<Money> {
        Some(self.find(layout, row).ok()??.price.money)
    }

    /// Returns none if the supplier gives no price.
    fn find<'r>(&self, layout: &Layout, row: &'r Row) -> Result<Option<FoundPrice<'r>>, CellProblem> {
        let mut struck = None;
        for (column, cell) in layout.money_cells(row) {
            if Some(column) == self.sale.price && self.sale.validity(row, &layout.calendar) != Validity::Holds {
                continue;
            }
            if cell.is_struck {
                struck = Some(column);
                continue;
            }

            match self.read_cell(layout, row, column, cell)? {
                Some(price) => return Ok(Some(FoundPrice { column, cell, price })),
                None if column == self.choice.column => break,
                None => {}
            }
        }

        // A sale that is struck out has only ended.
        let Some(column) = struck.filter(|column| Some(*column) != self.choice.sale) else { return Ok(None) };
        let text = "the price is struck out: remove the row, or enter the new price".to_owned();
        Err(CellProblem { column, text })
    }

    /// Returns the price in a cell, for one piece; none if it is 0 or on request.
    fn read_cell<'r>(
        &self,
        layout: &Layout,
        row: &Row,
        column: usize,
        cell: &'r Cell,
    ) -> Result<Option<Price<'r>>, CellProblem> {
        let sign = currency_of_row(layout, row)?;
        let Some(mut price) = self.cells.read(cell, sign).map_err(|text| CellProblem { column, text })? else {
            return Ok(None);
        };

        let scale = self.scale(layout, row, &price)?;
        price.money = divided(price.money, scale).ok_or_else(|| CellProblem {
            column,
            text: "the price of one piece is too small to be stored: set `price_per = 1`".to_owned(),
        })?;
        Ok(Some(price))
    }

    /// Returns the scale of a price. A unit in its cell wins over a column of units, which wins over the heading.
    fn scale(&self, layout: &Layout, row: &Row, price: &Price<'_>) -> Result<Scale, CellProblem> {
        let choice = &self.choice;
        let mut scale = choice.scale;
        if !choice.is_scale_set {
            let in_column = choice.unit.and_then(|column| Some((column, row.cell(column)?)));
            let in_column = in_column
                .map(|(column, cell)| self.pieces(layout, column, cell).map_err(|text| CellProblem { column, text }))
                .transpose()?;
            let is_per = |cell: &&Cell| cell.text.split(' ').next().is_some_and(starts_suffix);
            let in_words = || pieces_of_unit(&row.cell(choice.sales_unit?).filter(is_per)?.text);
            let is_in_cents = price.unit == Some(Unit::CENT);
            let in_cell = price.unit.map(|unit| unit.divisor).filter(|it| *it > 1 && !is_in_cents);
            scale.is_in_cents |= is_in_cents;
            scale.per = in_cell.or(in_column).or_else(in_words).or(scale.per);
        }
        Ok(scale)
    }

    /// Reads a cell of the column with the pieces that a price is for.
    fn pieces(&self, layout: &Layout, column: usize, cell: &Cell) -> Result<u32, String> {
        // Electrical wholesalers write C for 100 and M for 1,000, and others write M for a metre.
        let pieces = match cell.text.as_str() {
            "C" | "%" => Some(100),
            "‰" => Some(1000),
            "M" => (layout.sample.counts(column).roman_hundreds > 0).then_some(1000),
            _ if cell.lacks_result => return Err(NOT_COMPUTED.to_owned()),
            text => match amount_of(cell) {
                // Some programs write one piece as `1,000`.
                Some(number) => {
                    number.amount.whole(self.cells.separator()).and_then(|pieces| pieces.max(1).try_into().ok())
                }
                None => pieces_of_unit(text),
            },
        };
        pieces.ok_or_else(|| {
            format!("{:?} is no clear number of pieces: correct it, or set `price_per`", excerpt(&cell.text))
        })
    }

    /// Returns whether the unit of sale may say that the price is for 100 or 1,000 pieces.
    fn has_bulk_unit(&self, layout: &Layout, row: &Row) -> bool {
        let Some(column) = self.choice.sales_unit else { return false };
        row.cell(column).is_some_and(|cell| match cell.text.as_str() {
            "C" => true,
            "M" => layout.headings.text(column).eq_ignore_ascii_case("uom"),
            text => text.starts_with('1') && matches!(pieces_of_unit(text), Some(100 | 1000)),
        })
    }

    fn has_unclear_sale(&self, layout: &Layout, row: &Row) -> bool {
        let sale = self.sale.price.and_then(|column| row.cell(column));
        sale.is_some() && self.sale.validity(row, &layout.calendar) == Validity::Unclear
    }

    /// Returns whether a column without a role contradicts the currency of a price.
    fn names_other_currency(&self, row: &Row, price: &Money) -> bool {
        let mut signs = self.possible_currencies.iter().filter_map(|column| currency::named_by(row.cell(*column)?));
        signs.any(|sign| !price.currency.parse().is_ok_and(|own| sign.stands_for(own)))
    }
}

/// Reads the cell in the column of currencies.
fn currency_of_row(layout: &Layout, row: &Row) -> Result<Option<Sign>, CellProblem> {
    let filled = layout.cell_with_column(row, ColumnRole::Currency).filter(|(_, cell)| cell.text != "-");
    let Some((column, cell)) = filled else { return Ok(None) };

    let sign = sign_of(cell).or_else(|| currency::named_by(cell));
    sign.map(Some).ok_or_else(|| {
        let text =
            format!("{:?} is no currency: write a code such as EUR, or set `columns.currency`", excerpt(&cell.text));
        CellProblem { column, text }
    })
}

/// Returns the price of one piece; none if that is less than a millionth.
fn divided(money: Money, scale: Scale) -> Option<Money> {
    match i64::from(scale.divisor()) {
        ..=1 => Some(money),
        divisor => {
            let micros = (money.micros()? + divisor / 2) / divisor;
            (micros > 0).then(|| Money::of_micros(micros, money.currency))
        }
    }
}
