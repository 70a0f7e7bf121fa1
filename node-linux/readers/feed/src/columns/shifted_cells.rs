//! Detects a row whose cells are in the wrong columns, as after a missing separator.
//!
//! A sample of the list tells which shapes each column has: text, whole numbers, money. A row that is too short or too long
//! is then tried in other positions. The examples in this file belong to this list:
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

use super::{headings::Headings, lines::Line};
use crate::{
    cell::{Cell, Row},
    values::price::{ParsedCell, amount_of},
};

/// Fewest short rows that can be a habit of the exporting program. A single `A3;Vice;45.00` is always an exception.
const HABITUAL_SHORT_ROWS_MIN: usize = 2;

/// Short rows are a habit if there is at least one for this many complete rows.
const COMPLETE_ROWS_PER_SHORT_ROW: usize = 10;

/// Fewest rows that must end with a separator before a footer may lack it.
const ROWS_ABOVE_FOOTER_MIN: usize = 10;

/// Fewest full rows that show the shapes of the columns.
const FULL_ROWS_MIN: usize = 2;

/// An empty last cell is an exception in one row, and in one more for this many full rows.
const FULL_ROWS_PER_PADDED_ROW: usize = 20;

/// The shapes in the columns of a list, and the lengths of its rows.
///
/// A row is *full* (`A3;Vice;45.00;2`), *padded* (`A3;Vice;45.00;`) or *short* (`A3;Vice;45.00`). Full and padded rows are
/// *complete*. Only text files have short rows.
#[derive(Debug, Default)]
pub(crate) struct Shapes {
    /// For each column, its shapes in the full rows.
    in_full_rows: Vec<ShapeSet>,
    /// For each column, its shapes in the complete rows.
    in_complete_rows: Vec<ShapeSet>,
    full_rows: usize,
    padded_rows: usize,
    short_rows: usize,
    /// Whether commas separate the cells, so that a comma within a number splits it.
    has_commas: bool,
    /// The full rows with a price such as `1,150.00` in two cells. They are right unless other rows are short.
    split_price_rows: Vec<Row>,
    /// Whether such rows are bad. Where rows may end early, their length does not show a further cell.
    refuses_split_prices: bool,
    /// The fewest cells of a row, apart from the `footer`, single cells, and rows that may have a split number.
    width_min: Option<usize>,
    /// The cells of the latest row, if it is like `All goods;;101.50;10`. It is a footer unless another row follows.
    footer: Option<usize>,
    /// The number of rows for each [`Row::width`].
    rows_by_width: BTreeMap<usize, usize>,
    /// The cells that a row of a text file should have.
    width: usize,
}

impl Shapes {
    pub(crate) fn new(has_commas: bool) -> Self {
        Self { has_commas, ..Self::default() }
    }

    /// Adds a row with a price to the sample. `cells` are those of the row.
    pub(crate) fn add(&mut self, row: &Row, cells: &[ParsedCell<'_>], headings: &Headings) {
        *self.rows_by_width.entry(row.width).or_default() += 1;
        self.add_width(row, headings);

        let prices = headings.candidates.for_role(ColumnRole::Price);
        if self.has_commas && prices.iter().any(|column| may_have_split_price(row, *column)) {
            self.split_price_rows.push(row.clone());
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
        self.refuses_split_prices = self.has_commas && self.short_rows > 0;
        let split_price_rows = std::mem::take(&mut self.split_price_rows);
        if !self.refuses_split_prices {
            for row in &split_price_rows {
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
    pub(crate) fn is_short_row_rare(&self) -> bool {
        let is_habit = self.short_rows >= HABITUAL_SHORT_ROWS_MIN
            && self.short_rows * COMPLETE_ROWS_PER_SHORT_ROW >= self.complete_rows();
        self.complete_rows() > 0 && !is_habit
    }

    /// Returns whether no row has a cell for each heading, so that a missing one cannot be placed.
    pub(crate) fn are_all_short(&self) -> bool {
        self.short_rows > 0 && self.complete_rows() == 0
    }

    /// Returns the problem of a line whose cells seem to be in the wrong columns.
    pub(crate) fn check(&self, line: &Line<'_>, price_column: usize) -> Option<String> {
        let row = line.row;
        if self.refuses_split_prices && may_have_split_price(row, price_column) {
            let problem =
                "a comma may have split its price: put the price in quotes, or give every row all its separators";
            return Some(problem.to_owned());
        }
        if !is_shorter_than(row, self.width) {
            let problem = "its cells seem to have moved by one column: put each below its heading";
            return self.has_moved_by_one(row, price_column).then(|| problem.to_owned());
        }

        let remedy = if self.continues_row_above(line, price_column) {
            "join it to the row above, or put the cell with the line break in quotes"
        } else if self.lacks_inner_cell(row, price_column) {
            "add the missing cell, or its separator"
        } else {
            return None;
        };
        Some(format!("it has {} cells, but other rows have {}: {remedy}", row.width, self.width))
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

    fn complete_rows(&self) -> usize {
        self.full_rows + self.padded_rows
    }

    /// Returns whether a line break within a cell has split a row, as into `A3;Vice,` and `small;45.00;2`.
    fn continues_row_above(&self, line: &Line<'_>, price_column: usize) -> bool {
        // Both parts count the split cell. A single cell above is a title.
        let completes_it = line.width_above > 1 && line.width_above + line.row.width == self.width + 1;
        let has_price_above = line.width_above > price_column;
        completes_it && (self.is_short_row_rare() || !has_price_above)
    }

    /// Returns whether a short row lacks a cell before its end. `A3;45.00;2` lacks its name, so that its stock would be
    /// read as the price. `A3;Vice;45.00` only lacks its last cell.
    fn lacks_inner_cell(&self, row: &Row, price_column: usize) -> bool {
        let ends_before_price = row.width <= price_column;
        if self.complete_rows() == 0 {
            // The shapes of the columns are unknown.
            return ends_before_price;
        }
        let is_rare = self.is_short_row_rare();
        if ends_before_price && is_rare {
            return true;
        }

        // Try a gap before each cell, from the last to the first. The cells after the gap belong further right.
        let missing_cells = self.width - row.width;
        let mut cost_in_place = 0;
        let mut cost_after_gap = 0;
        for (column, cell) in row.cells.iter().enumerate().rev() {
            if let Some(shape) = Shape::from_cell(cell) {
                cost_in_place += fit(&self.in_complete_rows, column, shape).cost();
                cost_after_gap += fit(&self.in_complete_rows, column + missing_cells, shape).cost();
            }
            if cost_after_gap < cost_in_place {
                return true;
            }
            // Where price and stock are whole numbers, the 45 of `A3;Vice;45` may be either.
            if cost_after_gap == cost_in_place && is_rare && column <= price_column {
                return true;
            }
        }
        false
    }

    /// Returns whether a row fits the columns only with one cell more or less, up to its price. A spreadsheet pads a row
    /// that has lost a cell, so `A3;45.00;2;` has all its separators.
    fn has_moved_by_one(&self, row: &Row, price_column: usize) -> bool {
        let columns = self.in_full_rows.len();
        let is_padding_rare =
            self.full_rows >= FULL_ROWS_MIN && self.padded_rows <= 1 + self.full_rows / FULL_ROWS_PER_PADDED_ROW;
        if !is_padding_rare || row.cells.len().abs_diff(columns) != 1 {
            return false;
        }

        let shapes: Vec<_> = row.cells.iter().map(Shape::from_cell).collect();
        if self.fits_full_rows(&shapes, price_column) {
            return false;
        }
        (0..shapes.len()).take_while(|column| *column <= price_column).any(|column| {
            let mut repaired = shapes.clone();
            if shapes.len() < columns {
                repaired.insert(column, None);
            } else {
                repaired.remove(column);
            }
            self.fits_full_rows(&repaired, price_column)
        })
    }

    /// Returns whether cells with these shapes could be a row of the list.
    fn fits_full_rows(&self, shapes: &[Option<Shape>], price_column: usize) -> bool {
        shapes.iter().enumerate().all(|(column, shape)| {
            let Some(shape) = *shape else { return true };
            match fit(&self.in_full_rows, column, shape) {
                Fit::Usual | Fit::EmptyColumn => true,
                Fit::Clash => false,
                // Amounts are written in many ways, but 45.00 is no stock.
                Fit::OtherNumber => {
                    let holds_counts = self.in_full_rows.get(column).is_some_and(|it| it.has_only(Shape::Whole));
                    column == price_column || !holds_counts
                }
            }
        })
    }
}

/// What a cell looks like. The values are the bits of a [`ShapeSet`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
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
    fn from_cell(cell: &Cell) -> Option<Self> {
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
struct ShapeSet(u8);

impl ShapeSet {
    fn insert(&mut self, shape: Shape) {
        self.0 |= shape as u8;
    }

    fn is_empty(self) -> bool {
        self.0 == 0
    }

    fn has(self, shape: Shape) -> bool {
        self.0 & shape as u8 != 0
    }

    fn has_only(self, shape: Shape) -> bool {
        self.0 == shape as u8
    }
}

/// How well a cell fits a column.
#[derive(Clone, Copy)]
enum Fit {
    /// The column has this shape: `45.00` as a price.
    Usual,
    /// The column has other numbers: `45` as a price.
    OtherNumber,
    /// The sample has nothing in the column.
    EmptyColumn,
    /// A text is among numbers, or a number among texts: `45.00` as a name.
    Clash,
}

impl Fit {
    /// Returns the penalty by which two positions of a row's cells are compared.
    fn cost(self) -> u32 {
        match self {
            Self::Usual => 0,
            Self::OtherNumber => 1,
            Self::EmptyColumn => 2,
            Self::Clash => 3,
        }
    }
}

fn fit(columns: &[ShapeSet], column: usize, shape: Shape) -> Fit {
    let known = columns.get(column).copied().unwrap_or_default();
    if known.has(shape) {
        Fit::Usual
    } else if known.is_empty() {
        Fit::EmptyColumn
    } else if shape == Shape::Text || known.has_only(Shape::Text) {
        Fit::Clash
    } else {
        Fit::OtherNumber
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
fn may_have_split_price(row: &Row, price_column: usize) -> bool {
    let Some((left, right)) = row.cell(price_column).zip(row.cell(price_column + 1)) else { return false };
    let has_cents = right.text.split_once('.').is_some_and(|(thousands, _)| thousands.len() == 3);
    has_cents
        && !left.text.contains('.')
        && amount_of(&Cell::from_text(&format!("{},{}", left.text, right.text))).is_some()
}

/// Returns whether a row is from a text file, and has fewer cells than this.
fn is_shorter_than(row: &Row, width: usize) -> bool {
    row.width > 0 && row.width < width
}

/// Returns the number of columns up to the last heading.
fn count_columns(headings: &Headings) -> usize {
    if headings.parts.is_empty() { headings.width } else { headings.row.cells.len() }
}
