//! Parses a line into an article, or says why the line is skipped or bad.

use serde_json::Value;
use symphony_extract::product;
use symphony_model::lists::{EmptyKeyCells, RowProblem};
use symphony_model::{
    feed::ColumnRole,
    item::{Item, Money},
    stock::Stock,
};

use super::{
    article::{Article, Field, Fields},
    long_texts::shortened,
};
use crate::{
    cell::{Cell, CellProblem, NOT_COMPUTED, Row},
    columns::{
        dates::{Validity, names_availability},
        key::ItemId,
        layout::{Layout, skipped_rows::NO_PRODUCT},
        lines::{Line, Section},
        price_choice::PriceChoice,
    },
    refusal::{excerpt, quoted},
    remarks::Doubt,
    values::{
        currency, date,
        identifier::{gtin, intact},
        price::{Price, Unit, amount_of, has_amount, has_unclear_label, sign_of},
        stock,
    },
    vocabulary::price_heading::{Scale, pieces_of_unit, starts_suffix},
};

/// The field for the unit that follows a price in its cell.
pub(crate) const UNIT_FIELD: &str = "price_per";

/// The field for the number in stock.
pub(crate) const STOCK_FIELD: &str = "stock";

/// What became of a line.
pub(crate) enum Outcome<T> {
    Item(T, Vec<Doubt>),
    /// The line is no item. The text says what it is, such as "a total".
    Skipped(&'static str),
    Bad {
        problem: RowProblem,
        /// Whether the key is empty, damaged or in another column, so that only other cells can tell its item.
        is_key_lost: bool,
    },
}

impl<T> Outcome<T> {
    /// Returns the outcome of a row that is bad as a whole.
    fn bad_row(row: &Row, text: String, is_key_lost: bool) -> Self {
        Self::Bad { problem: RowProblem { sheet: None, row: row.number, column: None, text }, is_key_lost }
    }
}

impl Outcome<Article<'_>> {
    /// Returns the same without the borrowed cells.
    pub(crate) fn into_owned(self, feed: &str) -> Outcome<(ItemId, Item)> {
        match self {
            Self::Item(article, doubts) => Outcome::Item((article.id, article.into_item(feed)), doubts),
            Self::Skipped(what) => Outcome::Skipped(what),
            Self::Bad { problem, is_key_lost } => Outcome::Bad { problem, is_key_lost },
        }
    }
}

impl Layout {
    /// Reads a line below the headings.
    pub(crate) fn read<'r>(&'r self, line: &Line<'r>) -> Outcome<Article<'r>> {
        let row = line.row;
        if let Some(outcome) = self.check_section(line) {
            return outcome;
        }

        // A row that lacks a cell may have its price in another column, and look like one without a price.
        let is_short = row.width > 1 && row.width < self.headings.row.cells.len() && has_amount(row);
        let skip_reason = self.skip_reason(row);
        if let Some(what) = skip_reason.filter(|what| !is_short || *what != NO_PRODUCT) {
            return Outcome::Skipped(what);
        }
        if let Some(outcome) = self.check_width(row) {
            return outcome;
        }

        let price = self.price.as_ref().filter(|_| !self.has_blocks && !row.is_record);
        if let Some(text) = price.and_then(|price| self.sample.shapes.check(line, price.column)) {
            // A row that only lacks its end, such as the title of a group, still starts with its key.
            let has_moved = row.cells.iter().skip(1).any(|cell| amount_of(cell).is_some());
            return Outcome::bad_row(row, text, has_moved || self.key.columns().any(|column| column > 0));
        } else if let Some(what) = skip_reason {
            return Outcome::Skipped(what);
        } else if self.is_too_large(row) {
            let text = "its key, numbers and stock are larger than the limit of 64 KiB: shorten them".to_owned();
            let is_key_cut = self.key.columns_in(row).filter_map(|column| row.cell(column)).any(|cell| cell.is_cut);
            return Outcome::bad_row(row, text, is_key_cut || !matches!(self.id(row), Ok(Some(_))));
        }

        self.read_item(line)
    }

    /// Returns the outcome of a line that is damaged or outside the table of items; none for any other line.
    fn check_section<T>(&self, line: &Line<'_>) -> Option<Outcome<T>> {
        let row = line.row;
        Some(match (row.fault, line.section) {
            (Some(fault), _) => Outcome::bad_row(row, fault.to_owned(), true),
            (None, Section::Headings) => Outcome::Skipped("the headings again"),
            (None, Section::OtherTable { headings, may_be_item })
                if self.headings.is_without_price || has_amount(row) =>
            {
                let remedy =
                    format!("give it the same ones, or read only that table with `heading_rows = [{headings}]`");
                Outcome::bad_row(
                    row,
                    format!("it belongs to a table with other headings, in row {headings}: {remedy}"),
                    may_be_item,
                )
            }
            (None, Section::OtherTable { .. }) => Outcome::Skipped(NO_PRODUCT),
            (None, Section::Table) if self.is_unsplit(row) => Outcome::bad_row(
                row,
                "it is one cell: give it the separator of the other rows, and no quotes around it".to_owned(),
                true,
            ),
            (None, Section::Table) => return None,
        })
    }

    /// Returns the outcome of a row with too many or too few cells; none for any other row.
    fn check_width<T>(&self, row: &Row) -> Option<Outcome<T>> {
        let headings = self.headings.row.width;
        let has_headings = !self.headings.parts.is_empty();
        if row.width > self.width_max || (has_headings && row.width > 0 && row.cells.len() > headings) {
            let expected = if has_headings {
                format!("there are {headings} headings")
            } else {
                format!("most rows have {}", self.width_max)
            };
            let mut text =
                format!("it has {} cells, but {expected}: put cells that hold the separator in quotes", row.width);
            if has_headings && row.width == headings + 1 && row.cells.len() <= headings {
                text.push_str(", or set `trailing_separator = true` if the rows end with one");
            }
            // Without its line break, a row holds the next one.
            let is_key_lost = self.key.columns().any(|column| column > 0) || row.width + 1 >= 2 * headings;
            return Some(Outcome::bad_row(row, text, is_key_lost));
        }

        // Without a price, nothing shows which cell is missing.
        let is_short = (1..self.headings.row.cells.len()).contains(&row.width);
        if self.headings.is_without_price && is_short && self.sample.shapes.is_short_row_rare() {
            let text = format!("it has {} cells, but there are {headings} headings: add the missing ones", row.width);
            return Some(Outcome::bad_row(row, text, true));
        }
        None
    }

    /// Reads the key and the fields of a line whose cells are in the right columns.
    fn read_item<'r>(&'r self, line: &Line<'r>) -> Outcome<Article<'r>> {
        let row = line.row;
        let bad_cell = |CellProblem { column, text }, is_key_lost| {
            let column = Some(self.headings.name_in_block(column, line.offset));
            Outcome::Bad { problem: RowProblem { sheet: None, row: row.number, column, text }, is_key_lost }
        };

        let no_key = "it is empty, so the item cannot be told from others: fill it in, or set `key` to other columns";
        match self.id(row) {
            Err(problem) => bad_cell(problem, true),
            Ok(None) => bad_cell(CellProblem { column: self.key.first(), text: no_key.to_owned() }, true),
            Ok(Some(_))
                if self.key.columns_in(row).filter_map(|column| row.cell(column)).all(|cell| cell.is_merged) =>
            {
                let text = format!("the row continues the one above: {}", self.advice_on_key());
                bad_cell(CellProblem { column: self.key.first(), text }, false)
            }
            Ok(Some(id)) => match self.article(id, row) {
                Ok((article, doubts)) => Outcome::Item(article, doubts),
                Err(problem) => bad_cell(problem, false),
            },
        }
    }

    /// Returns the id of the item that a row is about; see [`crate::columns::key::Key::id`].
    pub(crate) fn id(&self, row: &Row) -> Result<Option<ItemId>, CellProblem> {
        self.key.id(&self.feed, row)
    }

    /// Returns the remedy for rows with the same key.
    pub(crate) fn advice_on_key(&self) -> String {
        let is_new =
            |column: &usize| self.sample.counts(*column).filled > 0 && !self.key.columns().any(|it| it == *column);
        let more: Vec<_> = self.headings.variants.iter().copied().filter(is_new).collect();
        let names = quoted(self.key.columns().chain(more.iter().copied()).map(|column| self.headings.setting(column)));
        let example = if more.is_empty() { String::new() } else { format!(", such as `key = [{names}]`") };
        format!("set `key` to columns that tell them apart{example}")
    }

    /// Returns the price of a row for one piece, and its column; none if the supplier gives none.
    pub(crate) fn price<'r>(&self, row: &'r Row) -> Result<Option<(usize, Price<'r>)>, CellProblem> {
        let Some(choice) = &self.price else { return Ok(None) };
        let mut struck = None;
        for (column, cell) in self.price_cells(row) {
            if Some(column) == self.dates.sale_price && self.dates.sale(row, &self.calendar) != Validity::Holds {
                continue;
            }
            if cell.is_struck {
                struck = Some(column);
                continue;
            }

            let unknown = |cell: &Cell| {
                format!("{:?} is no currency: write a code such as EUR, or set `columns.currency`", excerpt(&cell.text))
            };
            let sign = self.cell_with_column(row, ColumnRole::Currency).filter(|(_, cell)| cell.text != "-").map(
                |(column, cell)| {
                    sign_of(cell)
                        .or_else(|| currency::named_by(cell))
                        .ok_or_else(|| CellProblem { column, text: unknown(cell) })
                },
            );
            let Some(mut price) =
                self.prices.read(cell, sign.transpose()?).map_err(|text| CellProblem { column, text })?
            else {
                if column == choice.column {
                    break;
                }
                continue;
            };
            let scale = self.scale(choice, row, &price)?;
            price.money = divided(price.money, scale).ok_or_else(|| CellProblem {
                column,
                text: "the price of one piece is too small to be stored: set `price_per = 1`".to_owned(),
            })?;
            return Ok(Some((column, price)));
        }
        match struck.filter(|column| Some(*column) != choice.sale) {
            Some(column) => Err(CellProblem {
                column,
                text: "the price is struck out: remove the row, or enter the new price".to_owned(),
            }),
            None => Ok(None),
        }
    }

    /// Returns the scale of a price. A unit in its cell wins over a column of units, which wins over the heading.
    fn scale(&self, choice: &PriceChoice, row: &Row, price: &Price<'_>) -> Result<Scale, CellProblem> {
        let mut scale = choice.scale;
        if !choice.is_scale_set {
            let in_column = choice.unit.and_then(|column| Some((column, row.cell(column)?)));
            let in_column = in_column
                .map(|(column, cell)| self.pieces(column, cell).map_err(|text| CellProblem { column, text }))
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

    /// Returns whether a row of text is a single cell that holds a whole row.
    fn is_unsplit(&self, row: &Row) -> bool {
        let [cell] = row.cells.as_slice() else { return false };
        let columns = self.headings.row.cells.len();
        let is_row = |separator: char| {
            let parts = cell.text.split(separator);
            parts.clone().count() >= columns.max(3)
                && !cell.text.contains(", ")
                && parts.map(Cell::from_text).any(|part| amount_of(&part).is_some())
        };
        row.width > 0 && [';', ',', '|'].into_iter().any(is_row)
    }

    /// Reads a cell of the column with the pieces that a price is for.
    fn pieces(&self, column: usize, cell: &Cell) -> Result<u32, String> {
        // Electrical wholesalers write C for 100 and M for 1,000, and others write M for a metre.
        let pieces = match cell.text.as_str() {
            "C" | "%" => Some(100),
            "‰" => Some(1000),
            "M" => (self.sample.counts(column).roman_hundreds > 0).then_some(1000),
            _ if cell.lacks_result => return Err(NOT_COMPUTED.to_owned()),
            text => match amount_of(cell) {
                // Some programs write one piece as `1,000`.
                Some(number) => {
                    number.amount.whole(self.prices.separator()).and_then(|pieces| pieces.max(1).try_into().ok())
                }
                None => pieces_of_unit(text),
            },
        };
        pieces.ok_or_else(|| {
            format!("{:?} is no clear number of pieces: correct it, or set `price_per`", excerpt(&cell.text))
        })
    }

    /// Returns whether the unit of sale may say that the price is for 100 or 1,000 pieces.
    fn has_bulk_unit(&self, row: &Row) -> bool {
        let Some(column) = self.price.as_ref().and_then(|it| it.sales_unit) else { return false };
        row.cell(column).is_some_and(|cell| match cell.text.as_str() {
            "C" => true,
            "M" => self.headings.text(column).eq_ignore_ascii_case("uom"),
            text => text.starts_with('1') && matches!(pieces_of_unit(text), Some(100 | 1000)),
        })
    }

    fn has_unclear_sale(&self, row: &Row) -> bool {
        let sale = self.dates.sale_price.and_then(|column| row.cell(column));
        sale.is_some() && self.dates.sale(row, &self.calendar) == Validity::Unclear
    }

    /// Returns whether a column of the setting `key` has its cell from the row above.
    fn has_inherited_key(&self, row: &Row) -> bool {
        let mut cells = self.headings.key.iter().filter_map(|column| row.cell(*column));
        self.headings.empty_key_cells == EmptyKeyCells::Inherited && cells.any(|cell| cell.is_merged)
    }

    /// Returns whether a column without a role contradicts the currency of a price.
    fn names_other_currency(&self, row: &Row, price: &Money) -> bool {
        let mut signs = self.possible_currencies.iter().filter_map(|column| currency::named_by(row.cell(*column)?));
        signs.any(|sign| !price.currency.parse().is_ok_and(|own| sign.stands_for(own)))
    }

    fn cell_with_column<'r>(&self, row: &'r Row, role: ColumnRole) -> Option<(usize, &'r Cell)> {
        self.roles.get(&role).and_then(|column| Some((*column, row.cell(*column)?)))
    }

    /// Reads a row that is meant as an item.
    pub(crate) fn article<'r>(&'r self, id: ItemId, row: &'r Row) -> Result<(Article<'r>, Vec<Doubt>), CellProblem> {
        let mut fields = Fields::with_capacity(self.others.len() + self.roles.len() + 2);
        let mut doubts = Vec::new();
        let mut add = |name, field| fields.insert(name, field);
        let mut doubt = |doubt, applies: bool| doubts.extend(applies.then_some(doubt));
        let text = |role| self.cell(row, role).filter(|cell| !cell.lacks_result).map(Cell::shown);
        // Only offers are matched by their numbers. Any other table keeps these cells, whatever they hold.
        let plain = |role| text(role).filter(|_| self.headings.is_without_price);

        // A row with a damaged key has no id, and does not get here.
        match plain(ColumnRole::Sku).map(Ok).or_else(|| self.cell(row, ColumnRole::Sku).map(intact)) {
            Some(Ok(sku)) => add("sku", Field::Text(sku.into())),
            Some(Err(_)) => doubt(Doubt::DamagedSku, true),
            None => {}
        }
        match (self.cell(row, ColumnRole::Gtin).map(gtin), plain(ColumnRole::Gtin)) {
            (Some(Ok(Some(number))), _) if product::gtin(&number).is_some() => add("gtin", Field::Text(number.into())),
            (_, Some(cell)) => add("gtin", Field::Text(cell.into())),
            (Some(Ok(Some(number))), None) => {
                doubt(Doubt::CheckDigit, true);
                add("gtin", Field::Text(number.into()));
            }
            (Some(Err(_)), None) => doubt(Doubt::DamagedGtin, true),
            (Some(Ok(None)) | None, None) => {}
        }

        let long_columns = self.long_columns(row);
        doubt(Doubt::LongText, !long_columns.is_empty());
        let is_long = |role| self.roles.get(&role).is_some_and(|column| long_columns.contains(column));
        let name = text(ColumnRole::Name).map(|name| if is_long(ColumnRole::Name) { shortened(name) } else { name });
        if let Some(name) = name {
            add("name", Field::Text(name.into()));
        }

        let price = self.price(row)?;
        doubt(Doubt::NoPrice, price.is_none() && self.price.is_some());
        doubt(Doubt::SaleDates, self.has_unclear_sale(row));
        doubt(Doubt::InheritedKey, self.has_inherited_key(row));
        if let Some((column, price)) = price {
            doubt(Doubt::OtherCurrency, self.names_other_currency(row, &price.money));
            doubt(Doubt::Separator, row.cell(column).is_some_and(|cell| self.prices.has_rare_separator(cell)));
            doubt(Doubt::Currency, !price.is_certain);
            doubt(Doubt::Rounded, price.is_rounded);
            let is_scale_set = self.price.as_ref().is_some_and(|it| it.is_scale_set);
            doubt(Doubt::Label, !is_scale_set && row.cell(column).is_some_and(has_unclear_label));
            doubt(Doubt::Bulk, self.has_bulk_unit(row));
            doubt(Doubt::OtherPrice, self.price.as_ref().is_some_and(|it| it.fallback == Some(column)));
            if let Some(Unit { text: unit, divisor: 1 }) = price.unit {
                add(UNIT_FIELD, Field::Text(unit.into()));
            }
            add("price", Field::Money(price.money));
        }

        match self.read_stock(row, &mut add) {
            // Without a price, the stock is what the row is about.
            Err(problem) if self.price.is_none() => return Err(problem),
            read => doubt(Doubt::DamagedStock, read.is_err()),
        }
        for (name, column) in &self.others_by_name {
            if let Some(cell) = row.cell(*column).filter(|cell| !cell.lacks_result && !long_columns.contains(column)) {
                let exact = cell.exact.as_deref().cloned().map(Field::Other);
                add(name, exact.unwrap_or_else(|| Field::Text(cell.shown().into())));
            }
        }
        let is_garbled = |cell: &Cell| !cell.text.is_ascii() && cell.text.contains(char::REPLACEMENT_CHARACTER);
        doubt(Doubt::Characters, row.cells.iter().any(is_garbled));
        doubt(Doubt::Hidden, row.is_hidden);
        let key = || self.key.columns_in(row).find_map(|column| Some(row.cell(column)?.shown()));
        let title = name.or_else(key).unwrap_or_default();
        let url = text(ColumnRole::Url).filter(|_| !is_long(ColumnRole::Url)).unwrap_or_default();
        Ok((Article { id, title, url, fields }, doubts))
    }

    /// Returns a cell of the stock as a date, if it is the serial number of one in a column that has no counts.
    fn serial_day(&self, column: usize, cell: &Cell) -> Option<Cell> {
        let counts = self.sample.counts(column);
        let has_words = counts.filled > counts.amounts;
        let has_counts = counts.amounts > counts.serial_days + counts.zeros + counts.ones;
        if has_counts || counts.serial_days == 0 || !(has_words || names_availability(self.headings.text(column))) {
            return None;
        }
        let is_round = cell.text.ends_with("000") || cell.text.ends_with("500");
        let day = date::from_serial(&cell.text).filter(|day| self.calendar.is_near(*day) && !is_round)?;
        Some(Cell::from_text(&day.to_string()))
    }

    /// Passes the fields `availability` and `stock` of a row to `add`.
    fn read_stock<'r>(&self, row: &Row, mut add: impl FnMut(&'r str, Field<'r>)) -> Result<(), CellProblem> {
        let decimal = self.numbers.0.get(STOCK_FIELD).and_then(|column| column.decimal);
        let separators = stock::DecimalSeparators { prices: self.prices.separator(), column: decimal };
        // The availability, which may be a flag such as "no", is read last, because it overrules what the count says.
        for role in [ColumnRole::Stock, ColumnRole::Availability] {
            let Some((column, cell)) = self.cell_with_column(row, role) else { continue };
            if cell.lacks_result {
                return Err(CellProblem { column, text: NOT_COMPUTED.to_owned() });
            }
            let is_without_price = self.headings.is_without_price;
            let day = || self.serial_day(column, cell).filter(|_| !is_without_price);
            let meant = cell.formatted.as_deref().map(Cell::from_text).or_else(day);
            let cell = meant.as_ref().unwrap_or(cell);
            let read = || stock::read_on(cell, separators, &self.calendar);
            // A number cell may mean something else than a text with the same digits.
            let stock::ParsedStock { mut stock, mut detail } =
                if cell.is_number { read() } else { self.stocks.get(&cell.text, read) };
            if stock == Some(Stock::InStock) && self.dates.is_available_later(row, &self.calendar) {
                stock = Some(Stock::Preorder);
            }
            let is_flag = role == ColumnRole::Availability && self.has_flag();
            if is_without_price && !is_flag {
                detail.get_or_insert_with(|| cell.text.as_str().into());
            }
            let is_count_given = role == ColumnRole::Availability && self.cell(row, ColumnRole::Stock).is_some();
            stock.into_iter().for_each(|stock| add("availability", Field::Text(stock.name().into())));
            let is_informative = |it: &Value| !(is_count_given || (is_flag && matches!(it.as_i64(), Some(0 | 1))));
            detail.filter(is_informative).into_iter().for_each(|detail| add(STOCK_FIELD, Field::Other(detail)));
        }
        Ok(())
    }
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
