//! Samples the lengths of the rows of a list, and the shapes in each column: text, whole numbers, money.
//!
//! They show whether the cells of a row are in their columns. The examples in this file belong to this list:
//!
//! ```text
//! SKU;Name;Price;Stock
//! A1;Saw;12.50;7
//! A2;Ladder;89.00;3
//! ```

use std::{cmp::Reverse, collections::BTreeMap};

use symphony_model::{
    feed::ColumnRole,
    number::{Notation, NumberText},
};

use super::headings::Headings;
use crate::{
    cell::{Cell, Row},
    values::money::{ParsedCell, amount_of},
};

/// Fewest short rows that can be a habit of the exporting program. A single `A3;Vice;45.00` is always an exception.
const HABITUAL_SHORT_ROWS_MIN: usize = 2;

/// Short rows are a habit if there is at least one for this many complete rows.
const COMPLETE_ROWS_PER_SHORT_ROW: usize = 10;

/// Fewest rows that must end with a separator before a footer may lack it.
const ROWS_ABOVE_FOOTER_MIN: usize = 10;

/// The shapes in the columns of a list, and the lengths of its rows.
///
/// A row is *full* (`A3;Vice;45.00;2`), *padded* (`A3;Vice;45.00;`) or *short* (`A3;Vice;45.00`). Full and padded rows are
/// *complete*. Only text files have short rows.
#[derive(Debug, Default)]
pub struct Shapes {
    /// For each column, its shapes in the full rows.
    pub in_full_rows: Vec<ShapeSet>,
    /// For each column, its shapes in the complete rows.
    pub in_complete_rows: Vec<ShapeSet>,
    /// The number of full rows.
    pub full_rows: usize,
    /// The number of padded rows.
    pub padded_rows: usize,
    short_rows: usize,
    /// Whether commas separate the cells, so that a comma within a number splits it.
    has_commas: bool,
    /// The full rows with a price such as `1,150.00` in two cells. They are right unless other rows are short.
    split_amount_rows: Vec<Row>,
    /// Whether such rows are bad. Where rows may end early, their length does not show a further cell.
    pub refuses_split_amounts: bool,
    /// The fewest cells of a row, apart from the `footer`, single cells, and rows that may have a split number.
    width_min: Option<usize>,
    /// The cells of the latest row, if it is like `All goods;;101.50;10`. It is a footer unless another row follows.
    footer: Option<usize>,
    /// The number of rows for each [`Row::width`].
    rows_by_width: BTreeMap<usize, usize>,
    /// The cells that a row of a text file should have.
    pub width: usize,
}

impl Shapes {
    pub(crate) fn new(has_commas: bool) -> Self {
        Self { has_commas, ..Self::default() }
    }

    /// Adds a row to the sample. `cells` are those of the row.
    pub(crate) fn add(&mut self, row: &Row, cells: &[ParsedCell<'_>], headings: &Headings) {
        *self.rows_by_width.entry(row.width).or_default() += 1;
        self.add_width(row, headings);

        let prices = headings.candidates.for_role(ColumnRole::Price);
        if self.has_commas && prices.iter().any(|column| may_have_split_amount(row, *column)) {
            self.split_amount_rows.push(row.clone());
        } else {
            self.add_cells(row, cells, headings);
        }
    }

    fn add_cells(&mut self, row: &Row, cells: &[ParsedCell<'_>], headings: &Headings) {
        let columns = count_columns(headings);
        if row.cells.len() == columns {
            self.full_rows += 1;
            add_shapes(&mut self.in_full_rows, cells, columns);
            add_shapes(&mut self.in_complete_rows, cells, columns);
        } else if is_shorter_than(row, columns) {
            self.short_rows += 1;
        } else {
            self.padded_rows += 1;
            add_shapes(&mut self.in_complete_rows, cells, columns);
        }
    }

    /// Ends the sample.
    pub(crate) fn finish(&mut self, headings: &Headings) {
        self.refuses_split_amounts = self.has_commas && self.short_rows > 0;
        let split_amount_rows = std::mem::take(&mut self.split_amount_rows);
        if !self.refuses_split_amounts {
            for row in &split_amount_rows {
                self.add_cells(row, &row.cells.iter().map(ParsedCell::new).collect::<Vec<_>>(), headings);
            }
        }

        let commonest = self.rows_by_width.iter().max_by_key(|(width, rows)| (**rows, **width));
        let usual_width = commonest.map_or(0, |(width, _)| *width);
        self.width = usual_width.min(self.width_max(headings)).max(count_columns(headings));
    }

    /// Returns the most cells that a row of a text file may have. In `A3;Vice; small;45.00;2`, a separator within the name
    /// has moved the later cells.
    pub(crate) fn width_max(&self, headings: &Headings) -> usize {
        if headings.parts.is_empty() {
            let commonest = self.rows_by_width.iter().max_by_key(|(width, rows)| (**rows, Reverse(**width)));
            return commonest.map_or(usize::MAX, |(width, _)| *width);
        }
        if self.rows_by_width.is_empty() {
            return headings.row.width + 1;
        }

        // Some programs end each row with a separator, but not the headings: `A1;Saw;12.50;7;`. If only some rows do, a
        // separator within a cell may have moved an empty last cell there.
        headings.row.width.max(self.width_min.unwrap_or_default())
    }

    /// Returns whether short rows are an exception. Some programs drop the empty cells at the end of each row.
    pub fn is_short_row_rare(&self) -> bool {
        let is_habit = self.short_rows >= HABITUAL_SHORT_ROWS_MIN
            && self.short_rows * COMPLETE_ROWS_PER_SHORT_ROW >= self.complete_rows();
        self.complete_rows() > 0 && !is_habit
    }

    /// Returns whether no row has a cell for each heading, so that a missing one cannot be placed.
    pub(crate) fn are_all_short(&self) -> bool {
        self.short_rows > 0 && self.complete_rows() == 0
    }

    /// Notes what a row shows about the width of the rows whose cells are in place.
    fn add_width(&mut self, row: &Row, headings: &Headings) {
        let is_too_wide = row.width > headings.row.width;
        if row.width == 1 || (is_too_wide && self.has_commas && may_have_split_number(row, headings)) {
            self.width_min = self.width_min.into_iter().chain(self.footer.take()).min();
            return;
        }

        let has_gap = row.cells.len() == row.width && row.filled().count() < row.width;
        let may_be_footer = has_gap && self.complete_rows() >= ROWS_ABOVE_FOOTER_MIN;
        let widths = [self.width_min, self.footer, (!may_be_footer).then_some(row.width)];
        self.width_min = widths.into_iter().flatten().min();
        self.footer = may_be_footer.then_some(row.width);
    }

    /// Returns the number of complete rows.
    pub fn complete_rows(&self) -> usize {
        self.full_rows + self.padded_rows
    }
}

/// What a cell looks like. The values are the bits of a [`ShapeSet`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// `Saw`
    Text = 1,
    /// `7`
    Whole = 2,
    /// `12.50`, written as text.
    Cents = 4,
    /// `0.125`, or any fraction in a number cell of a workbook.
    Fraction = 8,
    /// `€12`
    Money = 16,
}

impl Shape {
    /// Returns the shape of a cell; none if it fits any column.
    pub fn from_cell(cell: &Cell) -> Option<Self> {
        Self::from_parsed(&ParsedCell::new(cell))
    }

    /// Returns none for a cell that fits any column, such as an empty one or `on request`.
    fn from_parsed(ParsedCell { cell, price, is_withheld }: &ParsedCell<'_>) -> Option<Self> {
        match price {
            None if *is_withheld => None,
            None => Some(Self::Text),
            Some(written) if written.sign.is_some() => Some(Self::Money),
            Some(written) if written.places == 0 => Some(Self::Whole),
            Some(written) if written.places == 2 && !cell.is_number => Some(Self::Cents),
            Some(_) => Some(Self::Fraction),
        }
    }
}

/// The shapes in one column.
#[derive(Clone, Copy, Debug, Default)]
pub struct ShapeSet(u8);

impl ShapeSet {
    fn insert(&mut self, shape: Shape) {
        self.0 |= shape as u8;
    }

    /// Returns whether the column has no cell with a shape.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns whether a cell of the column has this shape.
    pub fn has(self, shape: Shape) -> bool {
        self.0 & shape as u8 != 0
    }

    /// Returns whether the column has this shape, and no other.
    pub fn has_only(self, shape: Shape) -> bool {
        self.0 == shape as u8
    }
}

fn add_shapes(sets: &mut Vec<ShapeSet>, cells: &[ParsedCell<'_>], columns: usize) {
    sets.resize(columns, ShapeSet::default());
    for (set, cell) in sets.iter_mut().zip(cells) {
        if let Some(shape) = Shape::from_parsed(cell) {
            set.insert(shape);
        }
    }
}

/// Returns whether two neighbouring cells may be one number: thousands such as `1,150.00`, or a price such as `11,50`.
fn may_have_split_number(row: &Row, headings: &Headings) -> bool {
    row.filled().any(|(column, left)| {
        let Some(right) = row.cell(column + 1) else { return false };
        let joined = Cell::from_text(&format!("{},{}", left.text, right.text));
        let digits = right.text.bytes().take_while(u8::is_ascii_digit).count();
        let has_cents = matches!(digits, 1 | 2) && headings.candidates.for_role(ColumnRole::Price).contains(&column);
        let is_number =
            || amount_of(&joined).is_some() || NumberText::parse(Notation::split(&joined.text).number).is_some();
        (digits == 3 || has_cents) && !left.text.contains('.') && is_number()
    })
}

/// Returns whether a price and the next cell may be one amount with thousands and cents, such as `1,150.00`.
pub fn may_have_split_amount(row: &Row, price_column: usize) -> bool {
    let Some((left, right)) = row.cell(price_column).zip(row.cell(price_column + 1)) else { return false };
    let has_cents = right.text.split_once('.').is_some_and(|(thousands, _)| thousands.len() == 3);
    has_cents
        && !left.text.contains('.')
        && amount_of(&Cell::from_text(&format!("{},{}", left.text, right.text))).is_some()
}

/// Returns whether a row is from a text file, and has fewer cells than this.
pub fn is_shorter_than(row: &Row, width: usize) -> bool {
    row.width > 0 && row.width < width
}

/// Returns the number of columns up to the last heading.
fn count_columns(headings: &Headings) -> usize {
    if headings.parts.is_empty() { headings.width } else { headings.row.cells.len() }
}
