//! Reads each line of a list, counts it in the report, and records its key and whether it has changed.

use std::{collections::BTreeMap, ops::ControlFlow};

use symphony_model::lists::{ListReport, RowProblem, ShownRow};
use symphony_model::{item::Item, stock::Stock};

use super::{CheckedList, sheet::Sheet};
use crate::{
    columns::{
        key::ItemId,
        lines::{self, Position},
    },
    outline::end::EndFinder,
    refusal::Refusal,
    rows::{
        duplicates::{Duplicate, LineKind},
        keyless,
        outcome::NoItem,
    },
};

/// Most bad rows that a report lists.
const LISTED_ROWS_MAX: usize = 1000;

/// A line in one of the first rows, and what became of it.
struct ShownLine {
    position: Position,
    outcome: Result<(ItemId, Item), NoItem>,
}

impl CheckedList {
    /// Reads up to `row_limit` lines of each sheet.
    pub(super) fn check_rows(&mut self, row_limit: usize, report: &mut ListReport) -> Result<(), Refusal> {
        let mut shown = Vec::new();
        let mut sheets = std::mem::take(&mut self.sheets);
        for sheet in &mut sheets {
            shown.extend(self.check_sheet(sheet, row_limit, report)?);
        }
        self.sheets = sheets;

        self.report_duplicates(report);
        for line in shown {
            if let Some(shown) = report.first_rows.iter_mut().find(|shown| shown.row == line.position.row) {
                self.explain(line, shown);
            }
        }
        Ok(())
    }

    /// Returns the lines that the report shows.
    fn check_sheet(
        &mut self,
        sheet: &mut Sheet,
        row_limit: usize,
        report: &mut ListReport,
    ) -> Result<Vec<ShownLine>, Refusal> {
        let Self { table, export_times, keys, keyless, diff, .. } = self;
        let Sheet { view, layout, reader, outline, remarks, label, span, .. } = sheet;
        let last_shown = report.first_rows.last().map_or(0, |shown| shown.row);
        let mut shown = Vec::new();
        let mut end = EndFinder::default();
        let mut rows = 0;
        lines::visit(table, view, &layout.headings, |line| {
            let place = span.place(line);
            let position = place.position;
            let mut outcome = layout.read(&**reader, line);
            reader.review(layout, line.row, &mut outcome, remarks);
            match &outcome {
                Ok(article) => {
                    report.items += 1;
                    article.doubts.iter().for_each(|doubt| remarks.count(line.row.number, *doubt));
                    let kind = if article.price().is_some() { LineKind::Priced } else { LineKind::Unpriced };
                    let fingerprint = article.fingerprint(export_times);
                    // A sheet of bestsellers repeats goods with fewer columns. So if all sheets are read, rows with one
                    // key conflict only if their titles or prices differ.
                    let values = if label.is_some() { article.offer_hash() } else { fingerprint.clone().finish("") };
                    keys.add(&article.id, position, kind, values);
                    diff.add(place, line.row, article, fingerprint.finish(article.title));
                }
                Err(NoItem::Skipped(_)) => report.skipped_rows += 1,
                Err(NoItem::Bad { problem, is_key_lost }) => {
                    if *is_key_lost {
                        keyless::add(layout, &**reader, line.row, problem, keyless);
                    }
                    report.bad_rows += 1;
                    if report.problems.len() < LISTED_ROWS_MAX {
                        report.problems.push(RowProblem { sheet: label.clone(), ..problem.clone() });
                    }
                }
            }

            if outcome.is_err()
                && let Ok(Some(id)) = layout.id(line.row)
            {
                keys.add(&id, position, LineKind::NoItem, 0);
            }
            end.add(layout, line.row, &outcome);
            if position.row <= last_shown {
                let outcome = outcome.map(|article| (article.id, article.into_item(&layout.feed)));
                shown.push(ShownLine { position, outcome });
            }
            rows += 1;
            if rows < row_limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;

        outline.end = end.finish(table);
        Ok(shown)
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
        report.problems.extend(conflicts.into_iter().filter_map(|(row, other)| self.conflict(row, other)));
        report.problems.sort_by_key(|it| (self.sheets.iter().position(|sheet| sheet.label == it.sheet), it.row));
        report.problems.truncate(LISTED_ROWS_MAX);
    }

    /// Returns the problem of two rows with one key. Their numbers count through all sheets.
    fn conflict(&self, row: u32, other: u32) -> Option<RowProblem> {
        let sheet_of = |row| self.sheets.iter().rfind(|sheet| sheet.span.rows_before < row);
        let Sheet { layout, label, span, .. } = sheet_of(row)?;
        let other_sheet = sheet_of(other)?;
        let other = other - other_sheet.span.rows_before;
        let text = match other_sheet.label.as_ref().filter(|_| other_sheet.label != *label) {
            Some(name) => format!(
                "row {other} of the sheet {name:?} has the same key, but other values: remove one, or set `key` or `sheet`"
            ),
            None => {
                format!("row {other} has the same key, but other values: remove one, or {}", layout.advice_on_key())
            }
        };
        let column = Some(layout.headings.name_of(layout.key.first()));
        Some(RowProblem { sheet: label.clone(), row: row - span.rows_before, column, text })
    }

    /// Notes what became of a line in one of the first rows.
    fn explain(&self, ShownLine { position, outcome }: ShownLine, shown: &mut ShownRow) {
        let text = match outcome {
            Err(NoItem::Skipped(what)) => what.to_owned(),
            Err(NoItem::Bad { problem, .. }) => {
                shown.is_bad = true;
                problem.text
            }
            Ok((id, item)) => match self.keys.duplicate(&id, position) {
                Some(Duplicate { kind: LineKind::Conflict, other_row }) => {
                    shown.is_bad = true;
                    self.conflict(position.row, other_row).map(|problem| problem.text).unwrap_or_default()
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
