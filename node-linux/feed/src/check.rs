//! Checks a whole list and reports its problems, before any of its items is used.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use symphony_model::{
    feed::{ColumnRole, FeedMemory, FeedSettings, ListReading, ListReport, RowProblem, ShownRow},
    item::Item,
    stock::Stock,
};
use time::OffsetDateTime;

use crate::{
    cell::Row,
    columns::{
        key::ItemId,
        layout::{Context, Layout, skipped_rows::NOTE},
        lines::{self, Position},
        sheets::{self, ExaminedView},
    },
    formats::table::{Table, View},
    refusal::{Refusal, excerpt},
    remarks::{Doubt, Remarks},
    rows::{
        diff::{Diff, ListedPrice, StoredItems},
        duplicates::{Duplicate, Keys, LineKind},
        parse::{Outcome, UNIT_FIELD},
        totals::Sums,
    },
};

/// Largest unpacked list, in bytes.
const UNPACKED_SIZE_MAX: u64 = 512 << 20;

/// The unpacked bytes and the rows that [`Scope::Glance`] reads at most.
const GLANCE_SIZE: u64 = 16 << 20;
const GLANCE_ROWS: usize = 200;

/// Most bad rows that a report lists.
const LISTED_ROWS_MAX: usize = 1000;

/// Rows that a report shows.
const FIRST_ROWS: usize = 20;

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
    view: View,
    layout: Layout,
    /// The keys of all rows, good or bad.
    keys: Keys,
    has_damaged_key: bool,
    diff: Diff,
}

/// Reads the first list of a feed. Returns it unless the report has a refusal. This takes seconds for a large file.
pub fn check(content: Bytes, settings: &FeedSettings, scope: Scope) -> (ListReport, Option<CheckedList>) {
    check_next(content, settings, scope, &FeedMemory::New)
}

/// Reads a list like [`check`], with the key that its feed already uses.
pub fn check_next(
    content: Bytes,
    settings: &FeedSettings,
    scope: Scope,
    memory: &FeedMemory,
) -> (ListReport, Option<CheckedList>) {
    let now_ms = OffsetDateTime::now_utc().unix_timestamp() * 1000;
    report_on(|report| read(content, Context { settings, memory, now_ms }, scope, || None, report))
}

/// Reads a whole list like [`check_next`]. Its [items](CheckedList::items) are only those that differ from the `stored`
/// ones, which are asked for as late as possible. The dates in the list are compared with `now_ms`.
pub fn check_changes(
    content: Bytes,
    settings: &FeedSettings,
    memory: &FeedMemory,
    now_ms: i64,
    stored: impl FnOnce() -> StoredItems,
) -> (ListReport, Option<CheckedList>) {
    report_on(|report| read(content, Context { settings, memory, now_ms }, Scope::Whole, || Some(stored()), report))
}

fn report_on(read: impl FnOnce(&mut ListReport) -> Result<CheckedList, Refusal>) -> (ListReport, Option<CheckedList>) {
    let mut report = ListReport::default();
    let list = read(&mut report);
    let list = list.map_err(|refusal| report.refusal = Some(refusal.0)).ok();
    (report, list)
}

fn read(
    content: Bytes,
    context: Context<'_>,
    scope: Scope,
    stored: impl FnOnce() -> Option<StoredItems>,
    report: &mut ListReport,
) -> Result<CheckedList, Refusal> {
    let Context { settings, memory, .. } = context;
    let size_max = if scope == Scope::Whole { UNPACKED_SIZE_MAX } else { GLANCE_SIZE };
    let row_limit = if scope == Scope::Whole { usize::MAX } else { GLANCE_ROWS };
    let mut table = Table::open(content, settings, size_max)?;
    let mut remarks = Remarks::default();
    let ExaminedView { view, rows, headings, left_out, .. } =
        sheets::choose(&mut table, settings, memory, &mut remarks)?;
    report.format = table.describe(&view);
    report.first_rows = rows.iter().take(FIRST_ROWS).map(shown).collect();
    let layout = Layout::detect(&mut table, &view, headings?, context, row_limit, &mut remarks)?;
    report.columns = layout.columns();
    report.reading = Some(ListReading { other_sheets: left_out, ..layout.reading() });
    report_titles(rows, &layout, settings, report, &mut remarks);
    if layout.sample.shapes.are_all_short() {
        remarks.warn("every row has fewer cells than there are headings: check that each is below its own".to_owned());
    }

    let keys = Keys::with_capacity(layout.lines);
    let diff = stored().map(|stored| Diff::new(stored, layout.lines)).unwrap_or_default();
    let mut list = CheckedList { table, view, layout, keys, has_damaged_key: false, diff };
    list.check_rows(row_limit, report, &mut remarks)?;
    remarks.report(report);
    if let Some(reading) = &mut report.reading {
        reading.valid_until_ms = list.layout.calendar.next_change_ms();
    }
    if list.has_damaged_key {
        report.warnings.push("no item is marked as gone, because a row with a damaged key may be about it".to_owned());
    }
    match report.problems.first() {
        Some(first) if report.items == 0 => Err(refusal_of_all_rows(first, &list.layout)),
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
    Refusal(format!("no row can be read; {first}. {remedy}"))
}

/// Labels the headings and the titles above them in the report. Warns of prices among the titles.
fn report_titles(
    rows: Vec<Row>,
    layout: &Layout,
    settings: &FeedSettings,
    report: &mut ListReport,
    remarks: &mut Remarks,
) {
    for row in rows.into_iter().take_while(|row| row.number <= layout.headings.row.number) {
        let is_title = row.number < layout.headings.first_row();
        if let Some(shown) = report.first_rows.iter_mut().find(|shown| shown.row == row.number) {
            shown.outcome = if is_title { "a title" } else { "the headings" }.to_owned();
        }
        if is_title {
            let is_item = settings.heading_rows.is_none() && layout.has_loose_price(&row);
            is_item
                .then_some(Doubt::AboveHeadings)
                .into_iter()
                .chain(layout.doubt_of_note(&row))
                .for_each(|it| remarks.count(row.number, it));
        }
    }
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

    /// Returns an even sample of the prices, after [`check_changes`].
    pub fn prices(&self) -> impl Iterator<Item = &ListedPrice> {
        let used = self.diff.sample.iter().filter(|price| self.keys.duplicate(&price.id, price.position).is_none());
        used.map(|price| &price.listed)
    }

    /// Returns whether a row may be about an item that the list does not [mention](Self::mentions).
    pub fn has_damaged_key(&self) -> bool {
        self.has_damaged_key
    }

    /// Returns the names of the fields that the list has columns for. `url` counts as one.
    pub fn fields(&self) -> Vec<String> {
        let roles = &self.layout.roles;
        let details = [(ColumnRole::Availability, "stock"), (ColumnRole::Price, UNIT_FIELD)];
        let details = details.into_iter().filter(|(role, _)| roles.contains_key(role)).map(|(_, name)| name);
        let names = roles.keys().map(|role| role.name()).chain(details).map(str::to_owned);
        names.chain(self.layout.others.values().cloned()).collect()
    }

    /// Visits the items below row `after`. Their `scraped_at_ms` is 0.
    ///
    /// With each item, `visit` gets the value of `after` with which a later call can resume.
    pub fn items(&mut self, after: u32, mut visit: impl FnMut(u32, Item) -> ControlFlow<()>) -> Result<(), Refusal> {
        let Self { table, view, layout, keys, diff, .. } = self;
        if let Some(changed) = &diff.changed {
            let used = changed
                .iter()
                .filter(|line| line.position.row > after && keys.duplicate(&line.id, line.position).is_none());
            for line in used {
                if let Ok((article, _)) = layout.article(line.id, &line.row)
                    && visit(line.complete_row, article.into_item(&layout.feed)).is_break()
                {
                    break;
                }
            }
            return Ok(());
        }

        lines::visit(table, view, &layout.headings, |line| match (line.row.number > after).then(|| layout.read(line)) {
            Some(Outcome::Item(article, _))
                if keys.duplicate(&article.id, line.position()).is_none()
                    && !diff.is_stored(&article.id, article.fingerprint().finish(article.title)) =>
            {
                visit(line.complete_row(), article.into_item(&layout.feed))
            }
            _ => ControlFlow::Continue(()),
        })
    }

    /// Reads each line, counts it in the report, and records its key and whether it has changed.
    fn check_rows(&mut self, row_limit: usize, report: &mut ListReport, remarks: &mut Remarks) -> Result<(), Refusal> {
        let Self { table, view, layout, keys, has_damaged_key, diff } = self;
        let last_shown = report.first_rows.last().map_or(0, |shown| shown.row);
        let mut shown = Vec::new();
        let mut sums = Sums::default();
        let mut rows = 0;
        lines::visit(table, view, &layout.headings, |line| {
            let outcome = sums.add(layout, line.row, layout.read(line));
            match &outcome {
                Outcome::Item(article, doubts) => {
                    report.items += 1;
                    doubts.iter().for_each(|doubt| remarks.count(line.row.number, *doubt));
                    let kind = if article.price().is_some() { LineKind::Priced } else { LineKind::Unpriced };
                    let fingerprint = article.fingerprint();
                    keys.add(&article.id, line.position(), kind, fingerprint.clone().finish(""));
                    diff.add(line, article, fingerprint.finish(article.title));
                }
                Outcome::Skipped(what) => {
                    report.skipped_rows += 1;
                    let is_charge = *what == NOTE && matches!(layout.price(line.row), Ok(Some(_)));
                    let doubt = layout.doubt_of_note(line.row).or(is_charge.then_some(Doubt::Charge));
                    doubt.into_iter().for_each(|doubt| remarks.count(line.row.number, doubt));
                }
                Outcome::Bad { problem, is_key_lost } => {
                    *has_damaged_key |= is_key_lost;
                    report.bad_rows += 1;
                    report.problems.extend((report.problems.len() < LISTED_ROWS_MAX).then(|| problem.clone()));
                }
            }

            if !matches!(outcome, Outcome::Item(..))
                && let Ok(Some(id)) = layout.id(line.row)
            {
                keys.add(&id, line.position(), LineKind::NoItem, 0);
            }
            shown.extend((line.row.number <= last_shown).then(|| (line.position(), outcome.into_owned(&layout.feed))));
            rows += 1;
            if rows < row_limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;

        self.report_duplicates(report);
        for (position, outcome) in shown {
            if let Some(shown) = report.first_rows.iter_mut().find(|shown| shown.row == position.row) {
                self.explain(position, outcome, shown);
            }
        }
        Ok(())
    }

    /// Counts the rows with a duplicate key as bad or skipped, instead of as items.
    fn report_duplicates(&mut self, report: &mut ListReport) {
        let mut conflicts = BTreeMap::new();
        self.keys.compare(|kind, row, other| {
            report.items -= 1;
            if kind == LineKind::Conflict {
                report.bad_rows += 1;
                conflicts.insert(row, other);
            } else {
                report.skipped_rows += 1;
            }
            if conflicts.len() > LISTED_ROWS_MAX {
                conflicts.pop_last();
            }
        });
        report.problems.extend(conflicts.into_iter().map(|(row, other)| self.conflict(row, other)));
        report.problems.sort_by_key(|problem| problem.row);
        report.problems.truncate(LISTED_ROWS_MAX);
    }

    fn conflict(&self, row: u32, other: u32) -> RowProblem {
        let Layout { headings, key, .. } = &self.layout;
        let advice = self.layout.advice_on_key();
        let text = format!("row {other} has the same key, but other values: remove one, or {advice}");
        RowProblem { row, column: Some(headings.name_of(key.first())), text }
    }

    /// Notes what became of a line in one of the first rows.
    fn explain(&self, position: Position, outcome: Outcome<(ItemId, Item)>, shown: &mut ShownRow) {
        let text = match outcome {
            Outcome::Skipped(what) => what.to_owned(),
            Outcome::Bad { problem, .. } => {
                shown.is_bad = true;
                problem.text
            }
            Outcome::Item((id, item), _) => match self.keys.duplicate(&id, position) {
                Some(Duplicate { kind: LineKind::Conflict, other_row }) => {
                    shown.is_bad = true;
                    self.conflict(position.row, other_row).text
                }
                Some(_) => "a repetition".to_owned(),
                None => {
                    let price = item.price().map_or_else(|| "no price".to_owned(), |(_, price)| price.to_string());
                    let stock = Stock::from_item(&item).map(|stock| format!(", {}", stock.words())).unwrap_or_default();
                    shown.item_id.get_or_insert(item.id);
                    price + &stock
                }
            },
        };
        shown.outcome = if shown.outcome.is_empty() { text } else { format!("{}; {text}", shown.outcome) };
    }
}

fn shown(row: &Row) -> ShownRow {
    let cells = row.cells.iter().map(|cell| excerpt(&cell.text)).collect();
    ShownRow { row: row.number, cells, outcome: String::new(), item_id: None, is_bad: false }
}
