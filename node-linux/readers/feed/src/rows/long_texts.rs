//! Keeps an item within its limit, so that a long description does not cost a row its price.
//!
//! A cell is *cut* if the reader has kept only the start of its text. A row is *long* if it has a cut cell, or if its cells
//! together exceed the limit. A long row gives up *dispensable* texts: its name is shortened, and its URL and the cells without
//! a role are left out, unless they are part of the key. A row is *too large*, and becomes no item, if its key is cut or the
//! remaining cells still exceed the limit.

use symphony_model::feed::ColumnRole;

use crate::{
    cell::{Cell, Row},
    columns::layout::Layout,
};

/// Most bytes of the cells that become an item.
const ROW_SIZE_MAX: usize = 64 * 1024;

/// The bytes that are kept of a name that is too long.
const SHORT_NAME_SIZE: usize = 200;

impl Layout {
    /// Returns whether the cells that cannot be left out, such as the key, are too long for an item.
    pub(super) fn is_too_large(&self, row: &Row) -> bool {
        let has_cut_key = self.key.columns_in(row).any(|column| row.cell(column).is_some_and(|cell| cell.is_cut));
        let needed = self.stored_cells(row).filter(|(column, _)| !self.is_dispensable(row, *column));
        has_cut_key || (is_long(row) && needed.map(|(_, cell)| cell.size()).sum::<usize>() > ROW_SIZE_MAX)
    }

    /// Returns the columns whose texts the item does without: the longest, until the others fit.
    pub(super) fn long_columns(&self, row: &Row) -> Vec<usize> {
        if !is_long(row) {
            return Vec::new();
        }
        let mut size: usize = self.stored_cells(row).map(|(_, cell)| cell.size()).sum();
        let mut cells: Vec<_> =
            self.stored_cells(row).filter(|(column, _)| self.is_dispensable(row, *column)).collect();
        cells.sort_by_key(|(_, cell)| std::cmp::Reverse((cell.is_cut, cell.size())));

        let mut long = Vec::new();
        for (column, cell) in cells {
            if cell.is_cut || size > ROW_SIZE_MAX {
                size -= cell.size();
                long.push(column);
            }
        }
        long
    }

    /// Returns the cells that become fields. Those of ignored columns do not.
    fn stored_cells<'r>(&self, row: &'r Row) -> impl Iterator<Item = (usize, &'r Cell)> {
        row.filled()
            .filter(|(column, _)| self.others.contains_key(column) || self.roles.values().any(|it| it == column))
    }

    /// Returns whether an item can do without the full text of a cell. That includes the name, which is shortened instead.
    fn is_dispensable(&self, row: &Row, column: usize) -> bool {
        let has_role = |role| self.roles.get(&role) == Some(&column);
        let is_key = self.key.columns_in(row).any(|key| key == column);
        has_role(ColumnRole::Name) || (!is_key && (has_role(ColumnRole::Url) || self.others.contains_key(&column)))
    }
}

/// Returns the start of a name that is too long. An item needs a title, so a name is not left out.
pub(super) fn shortened(name: &str) -> &str {
    name.split_at(name.floor_char_boundary(SHORT_NAME_SIZE)).0
}

fn is_long(row: &Row) -> bool {
    row.cells.iter().any(|cell| cell.is_cut) || row.cells.iter().map(Cell::size).sum::<usize>() > ROW_SIZE_MAX
}
