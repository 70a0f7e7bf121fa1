//! Puts the cells of a sheet into rows, with what its merged cells and hidden columns mean for them.

use std::{collections::BTreeMap, ops::RangeInclusive};

use crate::{
    cell::{COLUMNS_MAX, Cell, Row, Step, Visitor},
    formats::memory_budget::{LINE_SIZE_MAX, MemoryBudget, long_text},
    refusal::Refusal,
};

/// Gets the cells of a sheet from top to bottom. Rows count from 1, and columns from 0.
pub(super) struct Grid<'a> {
    visit: Visitor<'a>,
    row: Row,
    hidden: [bool; COLUMNS_MAX],
    /// The merged cells that reach into this row, by their first columns.
    merged: BTreeMap<usize, MergedCell>,
    budget: MemoryBudget,
    /// The size of the rows so far as text. A small file can repeat a text or a row without end.
    size: u64,
}

/// A cell that is copied into the rows below it, down to `last_row`.
struct MergedCell {
    cell: Cell,
    last_row: u32,
}

/// How many rows below a cell, and columns to its right, are merged with it.
#[derive(Clone, Copy, Default)]
pub(super) struct Span {
    pub(super) down: u32,
    pub(super) right: u32,
}

/// The position of a cell, which sorts by row and then by column.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CellRef {
    pub(super) row: u32,
    pub(super) column: u32,
}

/// The merged cells of a format that lists them after all rows, each by its top left cell.
#[derive(Default)]
pub(super) struct Spans(Vec<(CellRef, Span)>);

impl<'a> Grid<'a> {
    pub(super) fn new(visit: Visitor<'a>, budget: MemoryBudget) -> Self {
        Self { visit, row: Row::default(), hidden: [false; COLUMNS_MAX], merged: BTreeMap::new(), budget, size: 0 }
    }

    pub(super) fn hide(&mut self, columns: RangeInclusive<usize>) {
        let hidden = self.hidden.iter_mut().take(columns.end().saturating_add(1)).skip(*columns.start());
        hidden.for_each(|is_hidden| *is_hidden = true);
    }

    /// Returns the number of the current row.
    pub(super) fn number(&self) -> u32 {
        self.row.number
    }

    /// Returns whether the current row has no cell so far.
    pub(super) fn is_row_empty(&self) -> bool {
        self.row.cells.is_empty()
    }

    /// Ends the current row, unless it has this number.
    pub(super) fn start_row(&mut self, number: u32, is_hidden: bool) -> Step {
        if number < self.row.number {
            let remedy = "open the file in a spreadsheet, and save it again";
            return Err(Refusal(format!("row {number} is out of order, or written twice: {remedy}")).into());
        }
        if number > self.row.number {
            self.end_row(1)?;
            self.row.number = number;
            self.row.is_hidden = is_hidden;
            self.merged.retain(|_, merged| merged.last_row >= number);
        }
        Ok(())
    }

    /// Adds a cell to the current row, unless it is empty or a merged cell covers it. It replaces an earlier one.
    pub(super) fn set(&mut self, column: usize, mut cell: Cell, span: Span) -> Step {
        if self.row.cell(column).is_some() {
            self.row.remove(column);
            self.merged.remove(&column);
        }

        let covers = |(left, merged): (&usize, &MergedCell)| column - left <= merged.cell.columns_merged.into();
        if cell.text.is_empty() || self.merged.range(..=column).next_back().is_some_and(covers) {
            return Ok(());
        }
        cell.columns_merged = u8::try_from(span.right).unwrap_or(u8::MAX);
        cell.is_hidden |= self.hidden.iter().skip(column).take(usize::from(cell.columns_merged) + 1).all(|it| *it);
        self.spend(cell.text.len())?;
        if span.down > 0 || span.right > 0 {
            if self.merged.values().map(|merged| merged.cell.text.len()).sum::<usize>() > LINE_SIZE_MAX {
                return Err(long_text().into());
            }
            let copy = Cell { is_merged: true, ..cell.clone() };
            self.merged.insert(column, MergedCell { cell: copy, last_row: self.row.number.saturating_add(span.down) });
        }
        Ok(self.row.set(column, cell)?)
    }

    /// Passes the current row on, as `count` rows.
    pub(super) fn end_row(&mut self, count: u32) -> Step {
        if self.is_row_empty() {
            self.row.number = self.row.number.saturating_add(count.saturating_sub(1));
            return Ok(());
        }

        let mut copied = 0;
        for (column, MergedCell { cell, .. }) in &self.merged {
            if self.row.cell(*column).is_none() {
                copied += cell.text.len();
                self.row.set(*column, cell.clone())?;
            }
        }
        self.spend(copied + self.row.cells.len())?;
        for _ in 1..count {
            self.spend(self.row.size + self.row.cells.len())?;
            self.row.clone().pass_to(self.visit)?;
            self.row.number = self.row.number.saturating_add(1);
        }
        self.row.pass_to(self.visit)
    }

    fn spend(&mut self, size: usize) -> Result<(), Refusal> {
        self.size += size as u64;
        if self.size > self.budget.size_max { Err(self.budget.too_large()) } else { Ok(()) }
    }
}

impl Spans {
    /// Adds the cells between two corners.
    pub(super) fn add(&mut self, first: CellRef, last: CellRef, budget: &mut MemoryBudget) -> Result<(), Refusal> {
        let span = Span { down: last.row.saturating_sub(first.row), right: last.column.saturating_sub(first.column) };
        budget.push(&mut self.0, (first, span))
    }

    /// Prepares for [`Self::at`].
    pub(super) fn sort(&mut self) {
        self.0.sort_unstable_by_key(|(first, _)| *first);
    }

    pub(super) fn at(&self, row: u32, column: u32) -> Span {
        let place = self.0.binary_search_by_key(&CellRef { row, column }, |(first, _)| *first);
        place.ok().and_then(|place| self.0.get(place)).map(|(.., span)| *span).unwrap_or_default()
    }
}
