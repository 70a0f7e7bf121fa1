//! Checks a whole list and reports its problems, before any of its items is used.
//!
//! Each item has a fingerprint, a hash of its content. The rows of a price list are compared with these fingerprints
//! while the list is checked, and only rows that differ are stored. A fingerprint of the raw cells would be cheaper,
//! but it would also skip an unchanged row that a later release reads differently.
//!
//! A key that the feed remembers or sets is not searched for. The headings, the sample and the notations are examined in
//! each list, because a supplier may change them at any time. The comparison with the last list needs them.

mod row_pass;
mod sheet;

use std::ops::ControlFlow;

use bytes::Bytes;
use symphony_model::lists::{FeedMemory, KeptEncoding, KeylessRows, ListReading, ListReport, ListSample, RowProblem};
use symphony_model::{feed::FeedSettings, item::Item, number::NumberColumns};
use time::OffsetDateTime;

use self::sheet::Sheet;
use crate::{
    columns::{
        key::ItemId,
        layout::{Context, Layout},
        lines,
    },
    formats::table::{Table, View},
    refusal::Refusal,
    remarks::{Remarks, add_new, on_sheet},
    rows::{
        diff::{ChangedLine, Diff, StoredItems},
        duplicates::Keys,
    },
    table_reader::{TableReader, offer},
};

/// Largest unpacked list, in bytes.
const UNPACKED_SIZE_MAX: u64 = 512 << 20;

/// The unpacked bytes and the rows that [`Scope::Glance`] reads at most.
const GLANCE_SIZE: u64 = 16 << 20;
const GLANCE_ROWS: usize = 200;

/// How much of a file is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All of it.
    Whole,
    /// The first rows of a small file, for a page that anybody may request.
    Glance,
}

/// A list whose items can be used.
pub struct CheckedList {
    table: Table,
    /// The sheets that are read. A file without sheets counts as one.
    sheets: Vec<Sheet>,
    /// The fields with the time of export.
    export_times: Vec<String>,
    /// The keys of all rows, good or bad.
    keys: Keys,
    keyless: KeylessRows,
    diff: Diff,
}

/// Reads the first list of a feed. Returns it unless the report has a refusal. This takes seconds for a large file.
pub fn check(
    application: &dyn TableReader,
    content: Bytes,
    settings: &FeedSettings,
    scope: Scope,
) -> (ListReport, Option<CheckedList>) {
    check_next(application, content, settings, scope, &FeedMemory::New)
}

/// Reads a list like [`check`], with the key that its feed already uses.
pub fn check_next(
    application: &dyn TableReader,
    content: Bytes,
    settings: &FeedSettings,
    scope: Scope,
    memory: &FeedMemory,
) -> (ListReport, Option<CheckedList>) {
    let now_ms = OffsetDateTime::now_utc().unix_timestamp() * 1000;
    report_on(|report| read(application, content, Context { settings, memory, now_ms }, scope, || None, report))
}

/// Reads a whole list like [`check_next`]. Its [items](CheckedList::items) are only those that may differ from the `stored`
/// ones, which are asked for as late as possible. The dates in the list are compared with `now_ms`.
pub fn check_changes(
    application: &dyn TableReader,
    content: Bytes,
    settings: &FeedSettings,
    memory: &FeedMemory,
    now_ms: i64,
    stored: impl FnOnce() -> StoredItems,
) -> (ListReport, Option<CheckedList>) {
    report_on(|report| {
        read(application, content, Context { settings, memory, now_ms }, Scope::Whole, || Some(stored()), report)
    })
}

fn report_on(read: impl FnOnce(&mut ListReport) -> Result<CheckedList, Refusal>) -> (ListReport, Option<CheckedList>) {
    let mut report = ListReport::default();
    let list = read(&mut report);
    let list = list.map_err(|refusal| report.refusal = Some(refusal.0)).ok();
    (report, list)
}

fn read(
    application: &dyn TableReader,
    content: Bytes,
    context: Context<'_>,
    scope: Scope,
    stored: impl FnOnce() -> Option<StoredItems>,
    report: &mut ListReport,
) -> Result<CheckedList, Refusal> {
    let (application, settings) = offer(application, context.settings);
    let context = Context { settings: &settings, ..context };

    let size_max = if scope == Scope::Whole { UNPACKED_SIZE_MAX } else { GLANCE_SIZE };
    let row_limit = if scope == Scope::Whole { usize::MAX } else { GLANCE_ROWS };
    let mut table = Table::open(content, context.settings, context.memory, size_max)?;
    let export_cells = Some(context.settings.export_cells.unwrap_or_else(|| context.memory.export_cells()));
    if table.is_empty() {
        report.format = table.describe(&View::Whole);
        // The document has no columns, so the feed keeps those of its last list.
        report.reading =
            context.memory.reading().map(|last| ListReading { valid_until_ms: None, export_cells, ..last.clone() });
        return Ok(CheckedList::without_rows(stored()));
    }

    let mut remarks = Remarks::default();
    if let Some(note) = table.note() {
        remarks.note(note);
    }
    let sheets = sheet::find(application, &mut table, context, row_limit, report, &mut remarks)?;

    let mut export_times = Vec::new();
    add_new(&mut export_times, sheets.iter().flat_map(|sheet| &sheet.layout.export_times).cloned());
    let keys = Keys::with_capacity(sheets.iter().map(|sheet| sheet.layout.lines).sum());
    let mut detail_fields = Vec::new();
    add_new(&mut detail_fields, sheets.iter().flat_map(|sheet| sheet.layout.detail_fields()));
    let diff = stored().map(|stored| Diff::new(stored, detail_fields)).unwrap_or_default();
    let mut list = CheckedList { table, sheets, export_times, keys, keyless: KeylessRows::default(), diff };
    list.check_rows(row_limit, report)?;

    if report.items == 0 && report.problems.is_empty() && context.settings.rows_come_and_go {
        list.sheets.iter().try_for_each(|sheet| sheet.check_headings(context.memory))?;
    }

    report.reading = list.reading();
    if let Some(reading) = &mut report.reading {
        reading.export_cells = export_cells;
        reading.kept_encoding = KeptEncoding::after(context.memory, context.settings);
        reading.further_sheets.iter_mut().for_each(|sheet| sheet.export_cells = export_cells);
    }
    let joined_problems = report.reading.iter().flat_map(|reading| &reading.numbers).flat_map(NumberColumns::problems);
    for (field, problem) in joined_problems {
        // The problem of a single sheet is reported below, with the name of that sheet.
        if list.sheets.iter().flat_map(|sheet| sheet.layout.numbers.problems()).all(|(other, _)| other != field) {
            remarks.warn(problem.to_owned());
        }
    }
    if list.keyless.are_too_many() {
        remarks.warn("no item is marked as gone, because too many rows have a damaged key".to_owned());
    }
    remarks.report(None, report);
    for sheet in &mut list.sheets {
        let label = sheet.label.as_deref();
        report.warnings.extend(sheet.layout.numbers.problems().map(|(_, problem)| on_sheet(label, problem)));
        std::mem::take(&mut sheet.remarks).report(label, report);
    }
    match report.problems.first().zip(list.sheets.first()) {
        Some((first, sheet)) if report.items == 0 => Err(refusal_of_all_rows(first, &sheet.layout)),
        _ => Ok(list),
    }
}

/// Returns the refusal of a list without a good row. The choice of a column or of the headings is the likely cause.
fn refusal_of_all_rows(first: &RowProblem, layout: &Layout) -> Refusal {
    let role = layout.roles.iter().find(|(_, column)| first.column == Some(layout.headings.name_of(**column)));
    let remedy = match role {
        Some((role, _)) => format!("If that is the wrong column, set `columns.{}`", role.name()),
        None => "If the headings or columns are mistaken, set `heading_rows` or `columns`".to_owned(),
    };
    // A wrong code page makes `Ł4.50` of `£4.50`.
    let letters = if first.to_string().is_ascii() { "" } else { ". If a character looks wrong, set `encoding`" };
    Refusal(format!("no row can be read; {first}. {remedy}{letters}"))
}

impl CheckedList {
    /// Returns whether the list has a row about the item with this id. A bad row counts.
    pub fn mentions(&self, item_id: &str) -> bool {
        let mut id = ItemId::default();
        hex::decode_to_slice(item_id, &mut id).is_ok() && self.keys.contains(&id)
    }

    /// Returns the number of the stored items, if it is certain that the list mentions all of them.
    pub fn count_if_all_mentioned(&self) -> Option<u64> {
        self.diff.count_if_all(|short_id| self.keys.contains_short_id(short_id))
    }

    /// Removes and returns the rows by which the list is compared with the stored items, after [`check_changes`].
    pub fn take_sample(&mut self) -> ListSample {
        ListSample {
            keyless: std::mem::take(&mut self.keyless),
            ..self.diff.take_sample(self.sheets.len(), &self.keys)
        }
    }

    /// Returns the names of the fields that a list of changes has columns for. `url` counts as one.
    pub fn fields(&self) -> Vec<String> {
        self.sheets.first().map(Sheet::fields).unwrap_or_default().into_iter().collect()
    }

    /// Visits the items below row `after`. Their `scraped_at_ms` is 0.
    ///
    /// With each item, `visit` gets the value of `after` with which a later call can resume.
    pub fn items(&mut self, after: u32, mut visit: impl FnMut(u32, Item) -> ControlFlow<()>) -> Result<(), Refusal> {
        let Self { table, sheets, export_times, keys, diff, .. } = self;
        // Fingerprints leave out the time of export, so they cannot show that a row has the stored one.
        let skips_stored = export_times.is_empty();
        if let Some(changed) = diff.changed.as_ref().filter(|_| skips_stored) {
            for ChangedLine { id, place, row } in changed.iter().filter(|line| line.place.position.row > after) {
                if keys.duplicate(id, place.position).is_none()
                    && let Some(Sheet { layout, reader, .. }) = sheets.get(place.sheet)
                    && let Ok(article) = layout.article(&**reader, *id, row)
                    && visit(place.complete_row, article.into_item(&layout.feed)).is_break()
                {
                    break;
                }
            }
            return Ok(());
        }

        let mut flow = ControlFlow::Continue(());
        for sheet @ Sheet { view, layout, reader, .. } in &*sheets {
            lines::visit(table, view, &layout.headings, |line| {
                let place = sheet.span.place(line);
                if place.position.row > after
                    && let Ok(article) = layout.read(&**reader, line)
                    && keys.duplicate(&article.id, place.position).is_none()
                    && !(skips_stored && diff.is_stored(&article.id, article.fingerprint(&[]).finish(article.title)))
                {
                    flow = visit(place.complete_row, article.into_item(&layout.feed));
                }
                flow
            })?;
            if flow.is_break() {
                break;
            }
        }
        Ok(())
    }

    fn without_rows(stored: Option<StoredItems>) -> Self {
        Self {
            table: Table::default(),
            sheets: Vec::new(),
            export_times: Vec::new(),
            keys: Keys::with_capacity(0),
            keyless: KeylessRows::default(),
            diff: stored.map(|stored| Diff::new(stored, Vec::new())).unwrap_or_default(),
        }
    }

    /// Returns what the feed remembers of the list.
    fn reading(&self) -> Option<ListReading> {
        let (first, further) = self.sheets.split_first()?;
        Some(ListReading {
            numbers: Some(NumberColumns::of_sheets(self.sheets.iter().map(|sheet| &sheet.layout.numbers))),
            valid_until_ms: self.sheets.iter().filter_map(|sheet| sheet.layout.calendar.next_change_ms()).min(),
            export_times: self.export_times.clone(),
            has_variants: self.table.has_variants(),
            further_sheets: further.iter().map(Sheet::reading).collect(),
            ..first.reading()
        })
    }
}
