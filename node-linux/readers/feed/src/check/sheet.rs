//! Finds the sheets of a file that are read, each with its own headings and layout.
//!
//! If all sheets are read, an item keeps its id when it moves to a sheet with the same key. Of rows with the same key,
//! name and price, the first counts. Another name or price makes them bad.

use std::collections::{BTreeSet, HashSet};

use symphony_model::feed::{ALL_SHEETS, ColumnRole, FeedSettings};
use symphony_model::lists::{FeedMemory, ListReading, ListReport, ShownRow, outline::ListOutline};

use crate::{
    cell::Row,
    columns::{
        layout::{Context, LIST_ROWS_MAX, Layout, SeparatorEvidence},
        lines::{Line, Position},
        sheets::{self, ExaminedView},
        survey::SheetSurvey,
    },
    formats::table::{Table, View},
    outline,
    refusal::{Refusal, excerpt, quoted},
    remarks::{Doubt, Remarks, on_sheet},
    rows::{diff::Place, stock::STOCK_FIELD},
    table_reader::{RowReader, SheetPlan, TableReader},
    values::money::amount_of,
};

/// Rows that a report shows.
const FIRST_ROWS: usize = 20;

/// Rows at the end of a sheet that are compared with their items, however many rows have changed.
const END_ROWS: u32 = 4;

/// A sheet that is read, or a whole file without sheets.
pub(super) struct Sheet {
    pub(super) view: View,
    pub(super) layout: Layout,
    pub(super) reader: Box<dyn RowReader>,
    pub(super) outline: ListOutline,
    pub(super) remarks: Remarks,
    /// Its name in messages, if all sheets are read.
    pub(super) label: Option<String>,
    pub(super) span: Span,
    /// See [`SheetPlan::reading`].
    reading: ListReading,
    /// See [`ListReading::other_sheets`].
    left_out: Vec<String>,
    /// See [`ListReading::all_headings`].
    all_headings: Vec<String>,
}

/// Where the rows of a sheet are in the whole list.
pub(super) struct Span {
    /// The place of the sheet among those that are read.
    index: usize,
    /// The number of rows in the sheets that are read before it. Its own rows are counted on from there.
    pub(super) rows_before: u32,
    last_row: u32,
}

/// Returns at least one sheet. The report gets the columns and the first rows of the first.
pub(super) fn find(
    application: &dyn TableReader,
    table: &mut Table,
    context: Context<'_>,
    row_limit: usize,
    report: &mut ListReport,
    remarks: &mut Remarks,
) -> Result<Vec<Sheet>, Refusal> {
    let Context { settings, memory, .. } = context;
    let views = table.views(settings)?;
    let reads_all = settings.sheet.as_deref() == Some(ALL_SHEETS) && views.iter().all(|view| view.sheet().is_some());
    let mut finder = Finder { application, table, report, row_limit, sheets: Vec::new(), first_goods: HashSet::new() };
    if reads_all {
        finder.add_all(views.clone(), context, remarks)?;
    }
    // Without a readable sheet, the best one gives the refusal.
    if finder.sheets.is_empty() {
        let memory = settings.named_sheet().map_or_else(|| memory.clone(), |name| memory.for_sheet(name));
        let found = sheets::choose(finder.table, views, settings, &memory, remarks)?;
        finder.add(found, None, Context { memory: &memory, ..context })?;
    }

    let Finder { table, mut sheets, first_goods, .. } = finder;
    decide_numbers(&mut sheets, settings);

    let names: Vec<_> = sheets.iter().filter_map(|sheet| sheet.view.sheet()).collect();
    if names.len() > 1 {
        remarks.note(format!("{} sheets are read, and the first is shown: {}", names.len(), quoted(&names)));
    }
    let sources = outline::sheets::describe(table, &names, &first_goods, context);
    if let Some(first) = sheets.first_mut() {
        first.outline.sheets = sources;
    }
    Ok(sheets)
}

impl Span {
    pub(super) fn place(&self, line: &Line<'_>) -> Place {
        Place {
            sheet: self.index,
            position: Position { row: self.rows_before + line.row.number, offset: line.offset },
            complete_row: self.rows_before + line.complete_row(),
            is_near_end: line.offset == 0 && self.last_row.abs_diff(line.row.number) < END_ROWS,
        }
    }
}

impl Sheet {
    /// Returns the names of the fields that it has columns for.
    pub(super) fn fields(&self) -> BTreeSet<String> {
        let roles = &self.layout.roles;
        let stock = roles.contains_key(&ColumnRole::Availability).then_some(STOCK_FIELD);
        let details = stock.into_iter().chain(self.layout.more_fields.iter().copied());
        let names = roles.keys().map(|role| role.name()).chain(details).map(str::to_owned);
        names.chain(self.layout.others.values().cloned()).collect()
    }

    /// Refuses a sheet without rows that lacks a heading of the last list. Such a file is more likely cut off, or an
    /// error message, than an empty list.
    pub(super) fn check_headings(&self, memory: &FeedMemory) -> Result<(), Refusal> {
        let memory = memory.for_sheet(self.view.sheet().unwrap_or_default());
        let mut expected = memory.reading().into_iter().flat_map(|last| &last.all_headings);
        let is_present =
            |heading: &str| self.all_headings.iter().any(|own| own.to_lowercase() == heading.to_lowercase());
        match expected.find(|heading| !is_present(heading)) {
            Some(heading) => Err(Refusal(format!(
                "the list has no rows, and lacks the heading {heading:?} of the last list: it may be cut off, so ask for it again"
            ))),
            None => Ok(()),
        }
    }

    pub(super) fn reading(&self) -> ListReading {
        ListReading {
            sheet: self.view.sheet().map(str::to_owned),
            other_sheets: self.left_out.clone(),
            outline: Some(self.outline.clone()),
            sheet_numbers: self.label.as_ref().map(|_| self.layout.numbers.clone()),
            all_headings: self.all_headings.clone(),
            ..self.reading.clone()
        }
    }
}

struct Finder<'a> {
    application: &'a dyn TableReader,
    table: &'a mut Table,
    report: &'a mut ListReport,
    row_limit: usize,
    sheets: Vec<Sheet>,
    /// The labels in the first rows of the first sheet.
    first_goods: HashSet<String>,
}

impl Finder<'_> {
    /// Adds each sheet with goods. One whose columns are not found causes a warning.
    fn add_all(&mut self, views: Vec<View>, context: Context<'_>, remarks: &mut Remarks) -> Result<(), Refusal> {
        for view in views {
            let name = view.sheet().unwrap_or_default().to_owned();
            let memory = context.memory.for_sheet(&name);
            let named = |refusal: Refusal| Refusal(on_sheet(Some(&name), &refusal.0));
            match sheets::examine(self.table, view, context.settings, &memory, remarks).map_err(named)? {
                None => {}
                Some(ExaminedView { headings: Err(refusal), .. }) => {
                    remarks.warn(format!("the sheet {name:?} is left out, because {refusal}"));
                }
                Some(found) => {
                    self.add(found, Some(name.clone()), Context { memory: &memory, ..context }).map_err(named)?;
                }
            }
        }

        // An empty cell in a list of changes removes a value, and so would a column that only another sheet has.
        let fields: HashSet<_> = self.sheets.iter().map(Sheet::fields).collect();
        if context.settings.changes_only && fields.len() > 1 {
            let text = "with `changes_only`, all sheets need the same columns: leave the others out with `ignore`";
            return Err(Refusal(text.to_owned()));
        }
        Ok(())
    }

    fn add(&mut self, found: ExaminedView, label: Option<String>, context: Context<'_>) -> Result<(), Refusal> {
        let ExaminedView { view, rows, headings, left_out, .. } = found;
        let index = self.sheets.len();
        if index == 0 {
            self.report.format = self.table.describe(&view);
            self.report.first_rows = rows.iter().take(FIRST_ROWS).map(shown).collect();
            self.first_goods = outline::sheets::labels(&rows);
        }

        let mut remarks = Remarks::default();
        let survey = SheetSurvey::begin(self.table, &view, headings?, &rows, context, self.row_limit, &mut remarks)?;
        let SheetPlan { mut layout, reader, reading, mut outline } = self.application.plan(survey)?;
        let rows_before = self.sheets.last().map_or(0, |sheet| sheet.span.rows_before + sheet.span.last_row);
        let lines: usize = self.sheets.iter().map(|sheet| sheet.layout.lines).sum();
        if lines + layout.lines > LIST_ROWS_MAX || rows_before.checked_add(layout.last_row).is_none() {
            return Err(Refusal(
                "the list has more than the limit of 2,000,000 rows: split it into several feeds".to_owned(),
            ));
        }
        if index == 0 {
            self.report.columns = layout.columns();
            label_titles(&layout, self.report);
        }

        if context.settings.heading_rows.is_none() {
            warn_of_titles(&rows, &layout, &mut remarks);
        }
        let used_columns = (0..layout.headings.width).rfind(|column| layout.sample.counts(*column).filled > 0);
        outline.unnamed_columns = used_columns.map(|last| last + 1).filter(|_| layout.headings.parts.is_empty());
        layout.sample.forget_cells();
        let all_headings = if context.settings.rows_come_and_go { all_headings(&layout) } else { Vec::new() };
        let span = Span { index, rows_before, last_row: layout.last_row };
        self.sheets.push(Sheet {
            view,
            layout,
            reader,
            outline,
            remarks,
            label,
            span,
            reading,
            left_out,
            all_headings,
        });
        Ok(())
    }
}

/// Decides how the numbers of each sheet are read. The sheets are evidence for each other.
fn decide_numbers(sheets: &mut [Sheet], settings: &FeedSettings) {
    let all: Vec<_> = sheets.iter().map(|sheet| sheet.layout.evidence(None)).collect();
    for sheet in sheets {
        let others = all.iter().enumerate().filter(|(index, _)| *index != sheet.span.index);
        let evidence = others.fold(SeparatorEvidence::default(), |sum, (_, evidence)| sum.union(*evidence));
        sheet.layout.decide_numbers(&sheet.view, evidence, settings);
    }
}

/// Returns the headings of a sheet, with those of the ignored columns.
fn all_headings(Layout { headings, .. }: &Layout) -> Vec<String> {
    let texts =
        headings.row.cells.iter().map(|cell| cell.text.as_str()).chain(headings.ignored.values().map(String::as_str));
    texts.filter(|text| !text.is_empty()).map(excerpt).collect()
}

/// Labels the headings and the titles above them in the report.
fn label_titles(Layout { headings, .. }: &Layout, report: &mut ListReport) {
    for shown in report.first_rows.iter_mut().take_while(|shown| shown.row <= headings.row.number) {
        shown.outcome = if shown.row < headings.first_row() { "a title" } else { "the headings" }.to_owned();
    }
}

/// Warns of titles that have a label and an amount of money, as an item would.
fn warn_of_titles(rows: &[Row], layout: &Layout, remarks: &mut Remarks) {
    for row in rows.iter().take_while(|row| row.number < layout.headings.first_row()) {
        let cells = row.filled().count();
        let is_money = |(column, cell)| {
            let is_in_place = layout.money_columns.contains(&column) && cells > 2;
            amount_of(cell).is_some_and(|it| it.sign.is_some() || it.places == 2 || is_in_place)
        };
        if cells > 1 && row.filled().any(is_money) {
            remarks.count(row.number, Doubt::ABOVE_HEADINGS);
        }
    }
}

fn shown(row: &Row) -> ShownRow {
    let cells = row.cells.iter().map(|cell| excerpt(cell.shown())).collect();
    ShownRow { row: row.number, cells, outcome: String::new(), item_id: None, is_bad: false }
}
