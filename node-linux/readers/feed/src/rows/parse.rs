//! Parses a line into an article, or says why the line is skipped or bad.
//!
//! A line passes four steps. Each relies on those before it, and the first that fails gives the reason.
//!
//! | step | question | answered by |
//! |---|---|---|
//! | 1 | Is the line meant as an item, with each cell below its heading? | [`RowReader::screen`] |
//! | 2 | Do the cells that cannot be left out fit into an item? | `check_size` |
//! | 3 | Has it a key of its own? | `read_key` |
//! | 4 | Can its fields be read? | [`RowReader::read_fields`]; the texts that `read_texts` adds never fail |

use symphony_model::{
    feed::ColumnRole,
    lists::{EmptyKeyCells, RowProblem},
};

use super::{
    article::{Article, Field, Fields},
    long_texts::shortened,
    outcome::{NoItem, Outcome},
};
use crate::{
    cell::{Cell, CellProblem, Row},
    columns::{key::ItemId, layout::Layout, lines::Line},
    refusal::quoted,
    remarks::Doubt,
    table_reader::RowReader,
};

impl Layout {
    /// Reads a line below the headings.
    pub(crate) fn read<'r>(&'r self, reader: &dyn RowReader, line: &Line<'r>) -> Outcome<'r> {
        reader.screen(self, line)?;
        self.check_size(line.row)?;
        let id = self.read_key(line)?;
        self.article(reader, id, line.row).map_err(|problem| self.bad_cell(line, problem, false))
    }

    /// Reads a row that has passed the first three steps.
    pub(crate) fn article<'r>(
        &'r self,
        reader: &dyn RowReader,
        id: ItemId,
        row: &'r Row,
    ) -> Result<Article<'r>, CellProblem> {
        let fields = Fields::with_capacity(self.others.len() + self.roles.len() + 2);
        let mut article = Article { id, title: "", url: "", fields, doubts: Vec::new() };
        reader.read_fields(self, row, &mut article)?;
        self.read_texts(row, &mut article);

        let is_garbled = |cell: &Cell| !cell.text.is_ascii() && cell.text.contains(char::REPLACEMENT_CHARACTER);
        article.doubt_if(row.cells.iter().any(is_garbled), Doubt::CHARACTERS);
        article.doubt_if(self.has_inherited_key(row), Doubt::INHERITED_KEY);
        article.doubt_if(row.is_hidden, Doubt::HIDDEN);
        Ok(article)
    }

    /// Returns the id of the item that a row is about; none if its key is empty. A damaged key is an error.
    pub fn id(&self, row: &Row) -> Result<Option<ItemId>, CellProblem> {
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

    fn check_size(&self, row: &Row) -> Result<(), NoItem> {
        if !self.is_too_large(row) {
            return Ok(());
        }
        let text = "its key, numbers and stock are larger than the limit of 64 KiB: shorten them".to_owned();
        let is_key_lost = self.key_cells(row).any(|cell| cell.is_cut) || !matches!(self.id(row), Ok(Some(_)));
        Err(NoItem::bad_row(row, text, is_key_lost))
    }

    fn read_key(&self, line: &Line<'_>) -> Result<ItemId, NoItem> {
        let bad_key =
            |text, is_key_lost| self.bad_cell(line, CellProblem { column: self.key.first(), text }, is_key_lost);
        let Some(id) = self.id(line.row).map_err(|problem| self.bad_cell(line, problem, true))? else {
            let text = "it is empty, so the item cannot be told from others: fill it in, or set `key` to other columns";
            return Err(bad_key(text.to_owned(), true));
        };
        if self.key_cells(line.row).all(|cell| cell.is_merged) {
            return Err(bad_key(format!("the row continues the one above: {}", self.advice_on_key()), false));
        }
        Ok(id)
    }

    /// Reads the name, the URL and the columns without a role. `long_texts` says which of them a long row gives up.
    fn read_texts<'r>(&'r self, row: &'r Row, article: &mut Article<'r>) {
        let long_columns = self.long_columns(row);
        article.doubt_if(!long_columns.is_empty(), Doubt::LONG_TEXT);
        let is_long = |role| self.roles.get(&role).is_some_and(|column| long_columns.contains(column));
        let text = |role| self.cell(row, role).filter(|cell| !cell.lacks_result).map(Cell::shown);

        let name = text(ColumnRole::Name).map(|name| if is_long(ColumnRole::Name) { shortened(name) } else { name });
        if let Some(name) = name {
            article.fields.insert("name", Field::Text(name.into()));
        }
        article.title = name.or_else(|| self.key_cells(row).next().map(Cell::shown)).unwrap_or_default();
        article.url = text(ColumnRole::Url).filter(|_| !is_long(ColumnRole::Url)).unwrap_or_default();

        for (name, column) in &self.others_by_name {
            if let Some(cell) = row.cell(*column).filter(|cell| !cell.lacks_result && !long_columns.contains(column)) {
                let exact = cell.exact.as_deref().cloned().map(Field::Other);
                article.fields.insert(name, exact.unwrap_or_else(|| Field::Text(cell.shown().into())));
            }
        }
    }

    /// Returns whether a column of the setting `key` has its cell from the row above.
    fn has_inherited_key(&self, row: &Row) -> bool {
        let mut cells = self.headings.key.iter().filter_map(|column| row.cell(*column));
        self.headings.empty_key_cells == EmptyKeyCells::Inherited && cells.any(|cell| cell.is_merged)
    }

    fn bad_cell(&self, line: &Line<'_>, CellProblem { column, text }: CellProblem, is_key_lost: bool) -> NoItem {
        let column = Some(self.headings.name_in_block(column, line.offset));
        NoItem::Bad { problem: RowProblem { sheet: None, row: line.row.number, column, text }, is_key_lost }
    }
}
