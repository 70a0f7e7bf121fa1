//! Reads a whole list for its faults, before any of its items is used.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    ops::ControlFlow,
};

use bytes::Bytes;
use symphony_model::{
    feed::{ColumnRole, FeedMemory, FeedSettings, ListReport, RowProblem, ShownRow},
    item::Item,
    stock::Stock,
    text::with_separators,
};

use crate::{
    headings::{self, Found},
    layout::Layout,
    refusal::{Refusal, start_of},
    row::{Doubts, Id, Outcome},
    table::{Row, Table, View},
};

/// Largest unpacked list, in bytes.
const UNPACKED_SIZE_MAX: u64 = 512 << 20;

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
    /// The ids of all rows, good or bad, in order.
    ids: Vec<Id>,
    /// The rows that have the key of another row: that row, and whether all of them have the same values.
    twins: BTreeMap<u32, (u32, bool)>,
    has_damaged_key: bool,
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
    _memory: &FeedMemory,
) -> (ListReport, Option<CheckedList>) {
    let mut report = ListReport::default();
    let list = read(content, settings, scope, &mut report).map_err(|refusal| report.refusal = Some(refusal.0)).ok();
    (report, list)
}

fn read(
    content: Bytes,
    settings: &FeedSettings,
    scope: Scope,
    report: &mut ListReport,
) -> Result<CheckedList, Refusal> {
    let (size_max, rows_read) = if scope == Scope::Whole { (UNPACKED_SIZE_MAX, usize::MAX) } else { (16 << 20, 200) };
    let mut table = Table::open(content, settings, size_max)?;
    let Found { view, mut rows, headings, .. } = headings::find(&mut table, settings)?;
    report.format = table.describe(&view);
    rows.truncate(FIRST_ROWS);
    report.first_rows = rows.iter().map(shown).collect();
    let layout = Layout::survey(&mut table, &view, headings?, settings, rows_read)?;
    report.columns = layout.columns();
    report.reading = Some(layout.reading(settings));
    let mut list = CheckedList { table, view, layout, ids: Vec::new(), twins: BTreeMap::new(), has_damaged_key: false };
    list.find_faults(rows_read, report)?;
    rows.iter().zip(&mut report.first_rows).for_each(|(row, shown)| list.explain(row, shown));
    match report.problems.first() {
        Some(first) if report.items == 0 => Err(Refusal(format!("no row can be read; {first}"))),
        _ => Ok(list),
    }
}

impl CheckedList {
    /// Returns whether the list has a row about the item with this id. A bad row counts.
    pub fn mentions(&self, item_id: &str) -> bool {
        let mut id = Id::default();
        hex::decode_to_slice(item_id, &mut id).is_ok() && self.ids.binary_search(&id).is_ok()
    }

    /// Returns whether a row may be about an item that the list does not [mention](Self::mentions).
    pub fn has_damaged_key(&self) -> bool {
        self.has_damaged_key
    }

    /// Returns the names of the fields that the list has columns for. `url` counts as one.
    pub fn fields(&self) -> Vec<String> {
        let roles = &self.layout.headings.roles;
        let stock = roles.contains_key(&ColumnRole::Availability).then_some("stock");
        let names = roles.keys().map(|role| role.name()).chain(stock).map(str::to_owned);
        names.chain(self.layout.others.values().cloned()).collect()
    }

    /// Visits the items below row `after`, each with the number of its row. They have no time.
    pub fn items(&mut self, after: u32, mut visit: impl FnMut(u32, Item) -> ControlFlow<()>) -> Result<(), Refusal> {
        let Self { table, view, layout, twins, .. } = self;
        let after = after.max(layout.headings.row.number);
        table.visit(view, &mut |row| match (row.number > after && !twins.contains_key(&row.number))
            .then(|| layout.read(row))
        {
            Some(Outcome::Item(item, _)) => visit(row.number, item),
            _ => ControlFlow::Continue(()),
        })
    }

    fn find_faults(&mut self, rows_read: usize, report: &mut ListReport) -> Result<(), Refusal> {
        let Self { table, view, layout, has_damaged_key, .. } = self;
        // Id, row, and a hash of the values if the row is an item.
        let mut keys: Vec<(Id, u32, Option<u64>)> = Vec::new();
        let (mut tally, mut rows) = (Tally::default(), 0);
        table.visit(view, &mut |row| {
            if row.number <= layout.headings.row.number {
                return ControlFlow::Continue(());
            }
            let (id, mut hash) = (layout.id(row), None);
            match layout.read(row) {
                Outcome::Item(item, doubts) => {
                    report.items += 1;
                    tally.add(row.number, doubts);
                    hash = Some(hash_of(&item));
                }
                Outcome::Skipped(_) => report.skipped_rows += 1,
                Outcome::Bad(problem) => {
                    *has_damaged_key |= id.is_err();
                    add_problem(report, problem);
                }
            }
            keys.extend(id.ok().flatten().map(|id| (id, row.number, hash)));
            rows += 1;
            if rows < rows_read { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        keys.sort_unstable();
        for same in keys.chunk_by(|one, other| one.0 == other.0).filter(|same| same.len() > 1) {
            let items: Vec<_> = same.iter().filter_map(|(_, row, hash)| Some((*row, (*hash)?))).collect();
            let [(first, hash), (second, _), ..] = items.as_slice() else { continue };
            let agree = items.iter().all(|(_, other)| other == hash);
            let others = items.iter().skip(agree.into());
            self.twins.extend(others.map(|(row, _)| (*row, (if row == first { *second } else { *first }, agree))));
        }
        self.ids = keys.iter().map(|(id, ..)| *id).collect();
        // The conflicts get the same room in the report as the other problems.
        let others = std::mem::take(&mut report.problems);
        for (row, (other, agree)) in &self.twins {
            report.items -= 1;
            if *agree { report.skipped_rows += 1 } else { add_problem(report, self.conflict(*row, *other)) }
        }
        report.problems.extend(others);
        report.problems.sort_by_key(|problem| problem.row);
        report.problems.truncate(LISTED_ROWS_MAX);
        report.warnings = tally.warnings();
        if self.has_damaged_key {
            report
                .warnings
                .push("no item is marked as gone, because a row with a damaged key may be about it".to_owned());
        }
        Ok(())
    }

    fn conflict(&self, row: u32, other: u32) -> RowProblem {
        let column = self.layout.headings.key.first().map(|column| self.layout.name_of(*column));
        let advice = "remove one, or set `key` to columns that tell them apart";
        RowProblem { row, column, text: format!("row {other} has the same key, but other values: {advice}") }
    }

    /// Notes what became of one of the first rows.
    fn explain(&self, row: &Row, shown: &mut ShownRow) {
        let headings = self.layout.headings.row.number;
        let outcome = match self.twins.get(&row.number) {
            _ if row.number < headings => Outcome::Skipped("a title"),
            _ if row.number == headings => Outcome::Skipped("the headings"),
            Some((_, true)) => Outcome::Skipped("a repetition"),
            Some((other, false)) => Outcome::Bad(self.conflict(row.number, *other)),
            None => self.layout.read(row),
        };
        match outcome {
            Outcome::Skipped(what) => shown.outcome = what.to_owned(),
            Outcome::Bad(problem) => (shown.outcome, shown.is_bad) = (problem.text, true),
            Outcome::Item(item, _) => {
                let price = item.price().map_or_else(|| "no price".to_owned(), |(_, price)| price.to_string());
                let stock = Stock::of(&item).map(|stock| format!(", {}", stock.words())).unwrap_or_default();
                (shown.outcome, shown.item_id) = (price + &stock, Some(item.id));
            }
        }
    }
}

fn shown(row: &Row) -> ShownRow {
    let cells = row.cells.iter().map(|cell| start_of(&cell.text)).collect();
    ShownRow { row: row.number, cells, outcome: String::new(), item_id: None, is_bad: false }
}

fn add_problem(report: &mut ListReport, problem: RowProblem) {
    report.bad_rows += 1;
    if report.problems.len() < LISTED_ROWS_MAX {
        report.problems.push(problem);
    }
}

fn hash_of(item: &Item) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&item.url, &item.fields).hash(&mut hasher);
    hasher.finish()
}

/// For each doubt, the number of its rows and the first of them.
#[derive(Default)]
struct Tally(BTreeMap<&'static str, (u64, u32)>);

impl Tally {
    fn add(&mut self, row: u32, Doubts { currency, check_digit, characters, no_price }: Doubts) {
        let doubts = [
            (currency, "the currency is not stated, or only by a sign that several use: set `currency`"),
            (check_digit, "the EAN has a wrong length or check digit, and is kept as it is"),
            (characters, "some characters cannot be read: set `encoding`, such as \"windows-1252\""),
            (no_price, "the price is empty, 0 or on request, so the item has none"),
        ];
        for (_, sentence) in doubts.into_iter().filter(|(applies, _)| *applies) {
            self.0.entry(sentence).or_insert((0, row)).0 += 1;
        }
    }

    fn warnings(self) -> Vec<String> {
        let warning = |(sentence, (count, first)): (&str, (u64, u32))| match count {
            1 => format!("{sentence} (row {first})"),
            _ => format!("{sentence} ({} rows, first row {first})", with_separators(&count.to_string())),
        };
        self.0.into_iter().map(warning).collect()
    }
}
