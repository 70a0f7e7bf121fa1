//! Collects the cells of a row without a usable key that may tell its item.

use symphony_model::lists::{KeylessRows, RowProblem};

use crate::{
    cell::{Cell, Row},
    columns::{layout::Layout, roles::KEYS},
    table_reader::RowReader,
    values::{identifier::is_error, money::is_withheld},
};

/// What may part the values in a row that was not split, or in a broken record of JSON.
const SEPARATORS: [char; 4] = [';', ',', '|', '"'];

/// Adds a bad row that has lost its key.
pub(crate) fn add(layout: &Layout, reader: &dyn RowReader, row: &Row, problem: &RowProblem, rows: &mut KeylessRows) {
    // Only a row whose cells are in their columns has a problem with one of them.
    if problem.column.is_some() {
        let columns = KEYS.iter().filter_map(|role| layout.roles.get(role).copied()).chain([layout.key.first()]);
        let is_label = |cell: &&Cell| !cell.lacks_result && !is_error(&cell.text) && !is_withheld(cell);
        let labels = columns.filter_map(|column| row.cell(column)).filter(is_label);
        return rows.add(labels.map(|cell| cell.text.as_str()), reader.amount(layout, row).as_ref());
    }

    let texts: Vec<_> = row.filled().map(|(_, cell)| cell.text.as_str()).collect();
    let is_unsplit = row.fault.is_some() || texts.len() == 1;
    let parts = texts.iter().filter(|_| is_unsplit).flat_map(|text| text.split(SEPARATORS));
    // A line break within quotes has become a space before the next key.
    let words = parts.clone().filter_map(|part| part.rsplit(' ').next());
    // A separator may have split a name.
    let pairs: Vec<_> = texts.windows(2).map(|pair| pair.join(" ")).collect();
    rows.add(texts.iter().copied().chain(parts).chain(words).chain(pairs.iter().map(String::as_str)), None);
}
