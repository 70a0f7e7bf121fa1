//! Brings the rows below the headings into one form: one product a line, with each cell below its heading.
//!
//! A row may hold several blocks side by side, belong to a second table, or leave out what the row above has said.
//!
//! A *block* is a group of columns whose headings repeat. Below `SKU;Price;SKU;Price`, the row `A1;5.00;A2;7.00` has two
//! blocks, at the offsets 0 and 2, and gives two *lines*. In a list without such repetition, each row is one line.

use std::{borrow::Cow, ops::ControlFlow};

use symphony_model::lists::EmptyKeyCells;
use symphony_model::{feed::ColumnRole, stock::Stock};

use super::{
    headings::Headings,
    roles::{Candidates, MoneyCandidate, role_of},
};
use crate::{
    cell::{Cell, Row},
    formats::table::{Table, View},
    refusal::Refusal,
    values::money::{has_amount, has_digit, is_withheld},
    vocabulary::{
        compact,
        money_heading::{MoneyHeading, kind::MoneyKind},
    },
};

/// A row, or one block of it.
pub struct Line<'r> {
    /// Its cells. One that is taken from the row above counts as merged with that.
    pub row: &'r Row,
    /// How many columns its block is right of the first.
    pub(crate) offset: usize,
    /// Whether more blocks of the row may follow.
    pub(crate) has_more: bool,
    /// Where in the list it is.
    pub section: Section,
    /// Whether an empty row is above it.
    pub follows_gap: bool,
    /// The number of cells in the row directly above, in a text file.
    pub width_above: usize,
}

/// Where a line starts in the file.
#[derive(Clone, Copy)]
pub(crate) struct Position {
    pub(crate) row: u32,
    /// See [`Line::offset`].
    pub(crate) offset: usize,
}

impl Line<'_> {
    /// Returns whether it is among the items, and its cells can be trusted.
    pub fn is_in_table(&self) -> bool {
        self.section == Section::Table && self.row.fault.is_none()
    }

    /// Returns the last row of which all blocks have been visited. An interrupted import resumes below that row.
    pub(crate) fn complete_row(&self) -> u32 {
        self.row.number - u32::from(self.has_more)
    }
}

/// Where in the list a line is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Section {
    /// Among the items.
    Table,
    /// In a further row of headings.
    Headings,
    /// Below other headings.
    OtherTable {
        /// The row with those headings.
        headings: u32,
        /// Whether the line may be about an item of the feed, and not about something like freight.
        may_be_item: bool,
    },
}

/// The columns of the rows that follow.
enum Columns {
    /// As in the first headings.
    Same,
    /// In another order.
    Moved {
        /// For each column of the list, the column that has its cells now.
        sources: Vec<Option<usize>>,
        /// The number of cells that a row of a text file has now.
        width: usize,
    },
    /// The columns of an unrelated table.
    Other(Section),
    /// The same columns as in the rows above. The row has only repeated a part of the headings.
    Unchanged,
}

/// Visits the lines below the headings.
pub(crate) fn visit(
    table: &mut Table,
    view: &View,
    headings: &Headings,
    mut visit: impl FnMut(&Line<'_>) -> ControlFlow<()>,
) -> Result<(), Refusal> {
    let offsets = blocks(headings);
    let mut columns = Columns::Same;
    let mut previous_number = headings.row.number;
    let mut previous_width = 0;
    let mut products = vec![Row::default(); offsets.len()];
    table.visit(view, &mut |row| {
        if row.number <= headings.row.number {
            return ControlFlow::Continue(());
        }
        let follows_gap = row.number > previous_number.saturating_add(1);
        let width_above = if follows_gap { 0 } else { previous_width };
        let new_columns = columns_of(row, headings, follows_gap || previous_width == 1);
        previous_number = row.number;
        previous_width = if row.width == 0 { usize::from(row.cells.len() == 1) } else { row.width };

        let section = match (&new_columns, &columns) {
            (Some(_), _) => Section::Headings,
            (None, Columns::Other(section)) => *section,
            (None, _) => Section::Table,
        };
        if let Some(new_columns) = new_columns.filter(|it| !matches!(it, Columns::Unchanged)) {
            columns = new_columns;
        }
        if section != Section::Table {
            return visit(&Line { row, offset: 0, has_more: false, section, follows_gap, width_above });
        }

        let whole = match &columns {
            Columns::Moved { sources, width } => Cow::Owned(moved(row, sources, *width, headings)),
            Columns::Same | Columns::Other(_) | Columns::Unchanged => Cow::Borrowed(row),
        };
        for (block, (offset, product)) in offsets.iter().copied().zip(&mut products).enumerate() {
            let end = offsets.get(block + 1).copied();
            let mut part =
                if offsets.len() == 1 { Cow::Borrowed(&*whole) } else { Cow::Owned(cut(&whole, offset, end)) };
            if !part.cells.is_empty() {
                inherit(&mut part, product, headings);
                let has_more = end.is_some_and(|end| whole.cells.len() > end);
                visit(&Line { row: &part, offset, has_more, section, follows_gap, width_above })?;
            }
        }
        ControlFlow::Continue(())
    })
}

/// Returns how far each block is right of the first. Blocks have the same headings, with a price and a label among
/// them.
pub fn blocks(headings: &Headings) -> Vec<usize> {
    let texts: Vec<_> = headings.row.cells.iter().map(|cell| compact(&cell.text)).collect();
    let repeats = |offset: &usize, len: usize| {
        (0..len).all(|column| {
            texts.get(column).filter(|it| !it.is_empty()).is_none_or(|it| Some(it) == texts.get(column + offset))
        })
    };

    let price = headings.candidates.for_role(ColumnRole::Price).iter().min().copied();
    let label = headings.candidates.labels().chain(headings.key.iter().copied()).min();
    let needed = price.zip(label).map_or(usize::MAX, |(price, label)| price.max(label) + 1);
    let mut offsets = vec![0];
    if let Some(len) = (needed..texts.len()).find(|len| repeats(len, *len)) {
        for offset in (len..texts.len()).filter(|offset| repeats(offset, len)) {
            offsets.extend(offsets.last().is_some_and(|last| offset >= last + len).then_some(offset));
        }
    }
    offsets
}

fn cut(row: &Row, offset: usize, end: Option<usize>) -> Row {
    let cells = row.cells.iter().take(end.unwrap_or(usize::MAX)).skip(offset);
    with_cells(row, cells.cloned().collect())
}

fn moved(row: &Row, sources: &[Option<usize>], width: usize, headings: &Headings) -> Row {
    let cell = |source: &Option<usize>| row.cell((*source)?).cloned();
    let mut moved = with_cells(row, sources.iter().map(|source| cell(source).unwrap_or_default()).collect());
    moved.width = headings.row.width;
    if row.width != width {
        moved.fault = row.fault.or(Some("it has another number of cells than the headings above it: correct the row"));
    }
    moved
}

fn with_cells(row: &Row, mut cells: Vec<Cell>) -> Row {
    cells.truncate(cells.iter().rposition(|cell| !cell.text.is_empty()).map_or(0, |last| last + 1));
    let mut other = row.clone();
    other.cells = cells;
    other
}

/// Fills the labels of a variant from the last `product`, or makes the row that product. That keeps only the cells
/// that a variant may take.
fn inherit(row: &mut Cow<'_, Row>, product: &mut Row, headings: &Headings) {
    let Headings { candidates, variants, group, key, .. } = headings;
    if row.is_record || (variants.is_empty() && group.is_none()) {
        return;
    }

    let names = candidates.for_role(ColumnRole::Name);
    let set = key.first().filter(|column| !variants.contains(column));
    let labels = || candidates.for_role(ColumnRole::Sku).iter().chain(names).chain(set).chain(group).copied();
    let details = || candidates.for_role(ColumnRole::Url).iter().chain(candidates.for_role(ColumnRole::Currency));
    let passed_on = || labels().chain(details().copied());
    let has = |column: usize| row.cell(column).is_some();
    let in_group = |column| row.cell(column).zip(product.cell(column)).is_some_and(|(own, its)| own.text == its.text);
    let inherited: Vec<_> = if group.is_some_and(in_group) {
        names.iter().take(1).copied().collect()
    } else if labels().any(has) {
        product.cells.clear();
        for column in passed_on() {
            // The row has these cells, so they are within the limits.
            let _ = product.set(column, row.cell(column).cloned().unwrap_or_default());
        }
        return;
    } else if headings.empty_key_cells == EmptyKeyCells::Inherited && variants.iter().copied().any(has) {
        passed_on().collect()
    } else {
        return;
    };
    let is_variant = headings.is_plain || headings.has_price(row);
    for column in inherited {
        if let Some(cell) = product.cell(column).filter(|_| row.cell(column).is_none() && is_variant) {
            // The product's row has this column, so it is within the limit.
            let _ = row.to_mut().set(column, Cell { is_merged: true, ..cell.clone() });
        }
    }
}

/// Returns the columns of the rows below, if a row has headings.
fn columns_of(row: &Row, headings: &Headings, starts_section: bool) -> Option<Columns> {
    let is_part_of =
        |own: &Row| row.filled().all(|(column, cell)| own.cell(column).is_some_and(|it| it.text == cell.text));
    let price = headings.candidates.for_role(ColumnRole::Price).iter().find_map(|column| row.cell(*column));
    // For most rows, the function returns here: a price such as `12.50` is no heading.
    let has_cents = |cell: &Cell| cell.text.contains(['.', ',']) && !cell.text.contains(char::is_alphabetic);
    if row.is_record || row.filled().count() < 2 || price.is_some_and(has_cents) {
        return None;
    } else if headings.parts.iter().any(is_part_of) {
        let has_label = headings.candidates.labels().any(|column| row.cell(column).is_some());
        return Some(if has_label || headings.parts.len() == 1 { Columns::Same } else { Columns::Unchanged });
    }

    let labels = || headings.candidates.labels().filter_map(|column| Some((column, row.cell(column)?)));
    // Headings may be numbers, such as years.
    let has_own_headings = labels().filter(|(column, cell)| cell.text == headings.text(*column)).count() > 1;
    if row.fault.is_some() || ((headings.is_plain || has_amount(row)) && !has_own_headings) {
        return None;
    }
    if price.is_some_and(|cell| is_withheld(cell) || cell.text.starts_with('#')) {
        return None;
    }

    let own_prices = headings.candidates.for_role(ColumnRole::Price);
    let has_own_price =
        row.filled().any(|(_, cell)| own_prices.iter().any(|column| headings.text(*column) == cell.text));
    // For most rows without a price, the function returns here, before all their cells are looked up.
    let has_label_heading = || row.filled().take(2).any(|(_, cell)| role_of(&cell.text).is_some());
    if price.is_none() && !starts_section && !has_own_price && !has_label_heading() {
        return None;
    }

    let other = Candidates::from_headings(row);
    let has_price = other.money.iter().any(|it| it.heading.kind != MoneyKind::Other || other.has_number());
    // The cells of a product may say "special price" or "EUR".
    let currencies = headings.candidates.for_role(ColumnRole::Currency);
    let is_price_heading = |MoneyCandidate { column, heading }: &MoneyCandidate| {
        let is_name = labels().any(|(label, _)| label == *column);
        heading.kind != MoneyKind::Other && !currencies.contains(column) && !is_name
    };
    let is_section = (starts_section || labels().next().is_none()) && !labels().any(|(_, cell)| has_digit(cell));
    let has_price_heading =
        has_own_price || (is_section && price.is_some() && other.money.iter().any(is_price_heading));
    let is_unknown = starts_section
        && !row.cells.iter().any(has_digit)
        && row.filled().count() >= headings.row.filled().count().clamp(3, 4)
        && price.is_some_and(|cell| Stock::from_value(&cell.text.as_str().into()).is_none() && cell.text.len() < 25);
    let is_known = has_price_heading
        || has_own_headings
        || (has_price && other.labels().next().is_some())
        || other.best().len() > 2;
    if !is_known && !is_unknown {
        return None;
    }

    Some(map_columns(row, &other, headings, has_price))
}

/// Relates a further `row` of headings to the first headings: the same columns, moved ones, or another table.
fn map_columns(row: &Row, other: &Candidates, headings: &Headings, has_price: bool) -> Columns {
    let may_be_item = !has_price || other.has_number() || !headings.candidates.has_number();
    match sources(row, other, headings) {
        Some(sources) if sources.iter().enumerate().all(|(column, it)| *it == Some(column)) => Columns::Same,
        Some(sources) => Columns::Moved { sources, width: row.width },
        None => Columns::Other(Section::OtherTable { headings: row.number, may_be_item }),
    }
}

/// Returns for each column of the list the one that has its meaning below a further `row` of headings. Returns none
/// unless the prices mean the same, and the items have the same labels.
fn sources(row: &Row, other: &Candidates, headings: &Headings) -> Option<Vec<Option<usize>>> {
    let own = &headings.candidates;
    let mut sources = vec![None; headings.row.cells.len().max(row.cells.len())];
    let mut pairs = matching_columns(row, other, headings);

    // The name of a section may stand in the place of a heading.
    let is_price = |column: &usize| {
        own.for_role(ColumnRole::Price).contains(column) || other.for_role(ColumnRole::Price).contains(column)
    };
    let is_unknown = |column: &usize| row.cell(*column).is_none_or(|cell| role_of(&cell.text).is_none());
    let has_moved = pairs.iter().any(|(column, source)| column != source);
    let kept = (0..sources.len()).filter(|column| !has_moved && !is_price(column) && is_unknown(column));
    pairs.extend(kept.map(|column| (column, column)));
    for (column, source) in pairs {
        if !sources.contains(&Some(source)) {
            sources.get_mut(column)?.get_or_insert(source);
        }
    }

    let label = own.labels().next();
    let mut needed = own
        .for_role(ColumnRole::Price)
        .iter()
        .chain(own.for_role(ColumnRole::PriceUnit))
        .chain(&label)
        .chain(&headings.key);
    let mut new = other.for_role(ColumnRole::Price).iter().chain(other.for_role(ColumnRole::PriceUnit));
    let is_complete = needed.all(|column| matches!(sources.get(*column), Some(Some(_))));
    (is_complete && new.all(|source| sources.contains(&Some(*source)))).then_some(sources)
}

/// Pairs the columns of the list with those of a further `row` of headings that have the same text or role.
fn matching_columns(row: &Row, other: &Candidates, headings: &Headings) -> Vec<(usize, usize)> {
    let own = &headings.candidates;
    let texts: Vec<_> = row.filled().map(|(column, cell)| (column, compact(&cell.text))).collect();
    let mut pairs = Vec::new();
    for (column, cell) in headings.row.filled() {
        let wanted = compact(&cell.text);
        let is_alike = |source: usize| {
            row.cell(source).is_some_and(|it| MoneyHeading::parse(&it.text) == MoneyHeading::parse(&cell.text))
        };
        pairs.extend(
            texts
                .iter()
                .filter(|(source, text)| *text == wanted && is_alike(*source))
                .map(|(source, _)| (column, *source)),
        );
    }

    let best = other.best();
    let roles = own.best().into_iter().filter(|(role, _)| *role != ColumnRole::Price);
    pairs.extend(roles.filter_map(|(role, column)| Some((column, *best.get(&role)?))));
    for MoneyCandidate { column, heading } in &own.money {
        let means_same = |it: &MoneyHeading| {
            *heading == MoneyHeading { sign: it.sign.or(heading.sign), is_wordy: heading.is_wordy, ..*it }
        };
        pairs.extend(
            other
                .money
                .iter()
                .filter(|it| it.heading.kind != MoneyKind::Other && means_same(&it.heading))
                .map(|source| (*column, source.column)),
        );
    }
    pairs
}
