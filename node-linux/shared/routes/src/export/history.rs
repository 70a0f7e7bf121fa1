//! The export `history`: a row for each change, with the whole state of its item.

use std::{collections::BTreeMap, io, iter};

use serde::Serialize;
use serde_json::Value;
use symphony_model::{
    change::{
        ChangeKind,
        table::{HistoryRow, HistorySelection},
    },
    item::Item,
    table::Cell,
};
use symphony_store::{DatabaseError, HistoryScan, Store};

use super::{
    ExportFormat,
    body::{Client, Output},
    format::write_lines,
    item_columns::ItemSurvey,
    lists::List,
};

/// Most rows that are read twice, to find the columns. The fields that only later rows have are in `other_fields`.
const SURVEYED_MAX: usize = 50_000;

/// A row in JSON Lines.
#[derive(Serialize)]
struct Line<'a> {
    at_ms: i64,
    id: &'a str,
    site: &'a str,
    title: &'a str,
    url: &'a str,
    kind: ChangeKind,
    fields: BTreeMap<&'a str, &'a Value>,
}

impl List for HistorySelection {
    const NAME: &str = "history";

    async fn check(&self, database: &Store) -> Result<(), DatabaseError> {
        database.scan_history(self)?;
        database.ping().await
    }

    fn export(self, database: &Store, format: ExportFormat, output: &mut Output) -> io::Result<()> {
        let client = output.client();
        let mut survey = ItemSurvey::default();
        let scan = client.wait_for(async {
            survey.read_feeds(database).await?;
            let mut first = database.scan_history(&self)?;
            for _ in (0..SURVEYED_MAX).take_while(|_| format != ExportFormat::Jsonl) {
                let Some(row) = first.next_excerpt(|site, name, json| survey.needs_change(site, name, json)).await?
                else {
                    break;
                };
                survey.note(row.item);
            }
            database.scan_history(&self)
        });
        if format == ExportFormat::Jsonl {
            let lines = rows(client, scan, |row| serde_json::to_vec(&Line::new(row)));
            return write_lines(output, lines.map(|line| Ok(line??)));
        }

        let columns = survey.into_columns(format);
        let headings = columns.headings(&["at", "id", "site", "title", "kind"], &["url", "other_fields"]);
        let mut rows = rows(client, scan, |HistoryRow { kind, item }| {
            let mut cells = Vec::with_capacity(headings.len());
            cells.push(Cell::Time(item.scraped_at_ms));
            cells.extend([&item.id, &item.site, &item.title, kind.name()].map(Cell::text));
            cells.extend(columns.cells(item));
            cells.extend([Cell::text(&item.url), columns.other_fields(item)]);
            cells
        });
        format.write_cells(output, &headings, &mut rows)
    }
}

impl<'a> Line<'a> {
    fn new(HistoryRow { kind, item }: HistoryRow<'a>) -> Self {
        let Item { id, site, url, title, scraped_at_ms, .. } = item;
        let fields = item.values().filter(|(_, value)| !value.is_null()).collect();
        Self { at_ms: *scraped_at_ms, id, site, title, url, kind, fields }
    }
}

/// Returns what `convert` makes of each row. A failure to begin is the first row, so that the export is marked as incomplete.
fn rows<T>(
    client: Client,
    scan: io::Result<HistoryScan<'_>>,
    convert: impl Fn(HistoryRow<'_>) -> T,
) -> impl Iterator<Item = io::Result<T>> {
    let (mut scan, failure) = scan.map_or_else(|error| (None, Some(Err(error))), |scan| (Some(scan), None));
    let rows = iter::from_fn(move || client.wait_for(scan.as_mut()?.next()).map(|row| row.map(&convert)).transpose());
    failure.into_iter().chain(rows)
}
