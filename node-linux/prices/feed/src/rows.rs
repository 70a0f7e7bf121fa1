//! Reads the rows of a price list as offers.
//!
//! The first of these checks that rejects a line gives the reason:
//!
//! | check | example | result | why it is in this place |
//! |---|---|---|---|
//! | text below other headings | the terms of delivery | skipped | the next check would make it bad, but no price is lost |
//! | damaged, or outside the table | an open quotation mark | bad; headings are skipped | its cells mean nothing in these columns |
//! | `skipped_rows` | a total, a note | skipped | a note may have any number of cells |
//! | surplus cells | `A3;Vice; small;45.00` | bad | it names the cause more exactly than the next check |
//! | `shifted_cells` | `A3;45.00;2` | bad | the fields can be read only from the right columns |
//!
//! There is one exception. A short row with an amount may only seem to have no key and no price, because its cells have
//! moved. So it is skipped only after it has passed the last two checks.
//!
//! `price` and `labels` then read the fields of an offer, and `totals` corrects the reason for a row that is none.

mod labels;
pub(crate) mod price;
mod shifted_cells;
pub(crate) mod skipped_rows;
mod totals;

use symphony_feed::{
    RowReader,
    cell::{Cell, CellProblem, Row},
    columns::{
        dates::names_availability,
        layout::Layout,
        lines::{Line, Section},
    },
    remarks::Remarks,
    rows::{
        article::Article,
        checks,
        outcome::{NoItem, Outcome},
        stock,
    },
    values::{
        date,
        money::{amount_of, has_amount},
    },
    vocabulary::money_heading::scale::Scale,
};
use symphony_model::item::Money;

use self::{
    price::PriceReader,
    skipped_rows::{NO_PRODUCT, NOTE, skip_reason},
    totals::Sums,
};
use crate::{doubts, vocabulary::sentence::scale_of_sentence};

/// The reader of the rows of one sheet.
pub(crate) struct OfferRows {
    /// None in a list of changes that has only the stock.
    price: Option<PriceReader>,
    /// The number of the first row that follows an empty row, below the last price.
    footer: Option<u32>,
    sums: Sums,
}

impl RowReader for OfferRows {
    fn screen(&self, layout: &Layout, line: &Line<'_>) -> Result<(), NoItem> {
        let row = line.row;
        if matches!(line.section, Section::OtherTable { .. }) && row.fault.is_none() && !has_amount(row) {
            return Err(NoItem::Skipped(NO_PRODUCT));
        }
        checks::check_section(layout, line)?;

        match skip_reason(layout, self.footer, row) {
            None => self.check_cells(layout, line),
            Some(NO_PRODUCT) if is_short_with_amount(layout, row) => {
                self.check_cells(layout, line)?;
                Err(NoItem::Skipped(NO_PRODUCT))
            }
            Some(what) => Err(NoItem::Skipped(what)),
        }
    }

    fn read_fields<'r>(&self, layout: &Layout, row: &'r Row, article: &mut Article<'r>) -> Result<(), CellProblem> {
        labels::read(layout, row, article);
        if let Some(price) = &self.price {
            price.read_fields(layout, row, article)?;
        }

        match stock::read(layout, row, &mut article.fields, |column, cell| serial_day(layout, column, cell)) {
            // Without a price, the stock is what the row is about.
            Err(problem) if self.price.is_none() => return Err(problem),
            read => article.doubt_if(read.is_err(), doubts::DAMAGED_STOCK),
        }
        Ok(())
    }

    fn review(&mut self, layout: &Layout, row: &Row, outcome: &mut Outcome<'_>, remarks: &mut Remarks) {
        let Some(price) = &self.price else { return };
        self.sums.add(layout, row, || price.amount(layout, row), outcome);

        if let Err(NoItem::Skipped(what)) = outcome
            && !self.warn_of_scale(row, remarks)
            && *what == NOTE
            && price.amount(layout, row).is_some()
        {
            remarks.count(row.number, doubts::CHARGE);
        }
    }

    fn amount(&self, layout: &Layout, row: &Row) -> Option<Money> {
        self.price.as_ref()?.amount(layout, row)
    }
}

impl OfferRows {
    pub(crate) fn new(price: Option<PriceReader>, footer: Option<u32>) -> Self {
        Self { price, footer, sums: Sums::default() }
    }

    /// Warns if a title or a note gives the prices a scale that they do not have. Returns whether it does.
    pub(crate) fn warn_of_scale(&self, row: &Row, remarks: &mut Remarks) -> bool {
        let is_unscaled =
            |PriceReader { choice, .. }: &PriceReader| choice.scale == Scale::default() && choice.unit.is_none();
        let mut sentences = row.filled().take(3).filter(|(_, cell)| cell.text.len() < 300);
        let names_scale = self.price.as_ref().is_some_and(is_unscaled)
            && sentences.any(|(_, cell)| scale_of_sentence(&cell.text).is_some());
        if names_scale {
            remarks.count(row.number, doubts::SCALE);
        }
        names_scale
    }

    /// Rejects a line whose cells are not below their headings.
    fn check_cells(&self, layout: &Layout, line: &Line<'_>) -> Result<(), NoItem> {
        let row = line.row;
        checks::check_surplus_cells(layout, row)?;

        let Some(price) = self.price.as_ref().filter(|_| layout.block_len.is_none() && !row.is_record) else {
            return Ok(());
        };
        let Some(text) = shifted_cells::check(&layout.sample.shapes, line, price.choice.column) else { return Ok(()) };
        // A row that only lacks its end, such as the title of a group, still starts with its key.
        let has_moved = row.cells.iter().skip(1).any(|cell| amount_of(cell).is_some());
        Err(NoItem::bad_row(row, text, has_moved || layout.key.columns().any(|column| column > 0)))
    }
}

fn is_short_with_amount(layout: &Layout, row: &Row) -> bool {
    row.width > 1 && row.width < layout.headings.row.cells.len() && has_amount(row)
}

/// Returns a cell of the stock as a date, if it is the serial number of one in a column that has no counts.
fn serial_day(layout: &Layout, column: usize, cell: &Cell) -> Option<Cell> {
    let counts = layout.sample.counts(column);
    let has_words = counts.filled > counts.amounts;
    let has_counts = counts.amounts > counts.serial_days + counts.zeros + counts.ones;
    if has_counts || counts.serial_days == 0 || !(has_words || names_availability(layout.headings.text(column))) {
        return None;
    }
    let is_round = cell.text.ends_with("000") || cell.text.ends_with("500");
    let day = date::from_serial(&cell.text).filter(|day| layout.calendar.is_near(*day) && !is_round)?;
    Some(Cell::from_text(&day.to_string()))
}
