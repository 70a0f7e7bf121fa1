//! The steps that find the layout of a sheet, once its headings are known.

use std::{collections::BTreeMap, ops::ControlFlow};

use symphony_model::feed::ColumnRole;

use super::{
    field_names,
    headings::Headings,
    inference,
    key::{self, Key},
    layout::{Context, LIST_ROWS_MAX, Layout, NumberSurvey},
    lines::{self, Line},
    roles::letter,
    sample::Sample,
    stock_choice,
};
use crate::{
    cell::{COLUMNS_MAX, Row},
    formats::table::{Table, View},
    refusal::Refusal,
    remarks::Remarks,
    vocabulary::money_heading::MoneyHeading,
};

/// A sheet whose headings are found, and whose first rows are sampled.
///
/// An [`TableReader`](crate::TableReader) calls [`choose_columns`](Self::choose_columns), [`scan`](Self::scan) and
/// [`finish`](Self::finish), once each and in this order. Before each step, it may put choices of its own into the layout.
pub struct SheetSurvey<'a> {
    /// What is known so far.
    pub layout: Layout,
    /// The name of the sheet, in a workbook.
    pub name: Option<&'a str>,
    /// The first rows, with the titles and the headings.
    pub first_rows: &'a [Row],
    /// The feed.
    pub context: Context<'a>,
    /// The warnings and notes about the sheet.
    pub remarks: &'a mut Remarks,
    table: &'a mut Table,
    view: &'a View,
    row_limit: usize,
}

impl<'a> SheetSurvey<'a> {
    /// Takes the sample. No step reads much more than `row_limit` rows.
    pub(crate) fn begin(
        table: &'a mut Table,
        view: &'a View,
        mut headings: Headings,
        first_rows: &'a [Row],
        context: Context<'a>,
        row_limit: usize,
        remarks: &'a mut Remarks,
    ) -> Result<Self, Refusal> {
        headings.empty_key_cells = key::empty_cells(&headings, context.memory);
        let sample = Sample::take(table, view, &headings, row_limit)?;
        let layout = Layout::new(headings, sample, context);
        Ok(Self { layout, name: view.sheet(), first_rows, context, remarks, table, view, row_limit })
    }

    /// Chooses the key, the labels and the stock. A column that already has a role does not become the stock.
    pub fn choose_columns(&mut self) {
        let Context { settings, memory, .. } = self.context;
        let Layout { headings, sample, roles, key, .. } = &mut self.layout;
        *key = Key::choose(headings, sample, settings, memory, roles, self.remarks);
        stock_choice::choose(headings, sample, settings, memory, key, roles, self.remarks);
        inference::report(headings, roles, self.remarks);
    }

    /// Passes over all lines, and names the fields of the columns that are in use. Returns the notations of their numbers.
    ///
    /// `is_item` sees each line, and says whether its cells count.
    pub fn scan(&mut self, mut is_item: impl FnMut(&Layout, &Line<'_>) -> bool) -> Result<NumberSurvey, Refusal> {
        self.check_ignored()?;

        let layout = &self.layout;
        let text_width = if layout.headings.parts.is_empty() { layout.width_max } else { layout.headings.row.width };
        let lines_max = LIST_ROWS_MAX.min(self.row_limit);
        let mut numbers = NumberSurvey::new(layout, self.context.settings);
        let mut is_filled = [false; COLUMNS_MAX];
        let mut lines = 0;
        let mut last_row = 0;
        lines::visit(self.table, self.view, &layout.headings, |line| {
            let row = line.row;
            if is_item(layout, line) {
                numbers.add(layout, row);
                let cells = row.cells.iter().take(if row.width == 0 { COLUMNS_MAX } else { text_width });
                for (is_filled, cell) in is_filled.iter_mut().zip(cells) {
                    *is_filled |= !cell.text.is_empty();
                }
            }
            lines += 1;
            last_row = row.number;
            if lines > lines_max { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;

        self.layout.lines = lines;
        self.layout.last_row = last_row;
        self.name_fields(&is_filled);
        Ok(numbers)
    }

    /// Completes the layout. `export_times` are the columns that an application takes for the time of export, unless the
    /// settings name one.
    pub fn finish(&mut self, numbers: NumberSurvey, export_times: &[usize]) {
        let layout = &mut self.layout;
        let named = layout.headings.candidates.for_role(ColumnRole::ExportTime);
        for column in named.iter().chain(export_times) {
            layout.export_times.extend(layout.others.get(column).cloned());
            self.remarks.note(format!(
                "column {} is the time of export, which alone changes no item: `columns.export_time = \"\"` compares it",
                layout.headings.name_of(*column)
            ));
        }

        layout.others.retain(|column, _| layout.block_len.is_none_or(|len| *column < len));
        layout.others_by_name = layout.others.iter().map(|(column, name)| (name.clone(), *column)).collect();
        layout.surveyed = numbers.finish(layout, self.context, self.remarks);
        if layout.sample.shapes.are_all_short() {
            let text = "every row has fewer cells than there are headings: check that each is below its own";
            self.remarks.warn(text.to_owned());
        }
    }

    /// Names the fields of the columns that have a heading or a cell, and are not used up by their role.
    fn name_fields(&mut self, is_filled: &[bool]) {
        let layout = &mut self.layout;
        let headings = &layout.headings;
        let filled = is_filled.iter().enumerate().filter(|(_, is_filled)| **is_filled);
        let mut used: BTreeMap<usize, &str> = filled.map(|(column, _)| (column, "")).collect();
        used.extend(headings.row.filled().map(|(column, cell)| (column, &*cell.text)));
        let taken = layout.columns_without_text(self.context.settings);
        used.retain(|column, _| !taken.contains(column));
        // The second "Note" stays `note_2` when the first is left out.
        used.extend(headings.ignored.iter().map(|(column, heading)| (*column, heading.as_str())));

        let fields = field_names::choose(&used, &layout.roles, self.context.memory);
        layout.others = fields.iter().map(|(column, named)| (*column, named.field.clone())).collect();
        layout.others.retain(|column, _| !headings.ignored.contains_key(column));
        layout.fields = fields.into_values().collect();
    }

    /// Refuses to leave out a column that is needed, and reports entries of `ignore` that may miss their column.
    fn check_ignored(&mut self) -> Result<(), Refusal> {
        let Layout { headings, key, .. } = &self.layout;
        for heading in &self.context.settings.ignore {
            match headings.column(heading) {
                None => self.remarks.note(format!("`ignore` names {heading:?}, but there is no such column")),
                Some(column) if key.columns().any(|it| it == column) || headings.candidates.contains(column) => {
                    return Err(Refusal(format!(
                        "the column {heading:?} identifies the items or is named in `columns`: remove it from `ignore`"
                    )));
                }
                // The supplier may have inserted a column at this letter.
                Some(column) if letter(column) == *heading => {
                    if let Some(own) = headings.ignored.get(&column).filter(|it| MoneyHeading::parse(it).is_some()) {
                        self.remarks.warn(format!(
                            "the prices under {own:?} are left out: confirm that with this heading in `ignore`"
                        ));
                    }
                }
                Some(_) => {}
            }
        }
        Ok(())
    }
}
