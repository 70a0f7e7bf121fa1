//! The lists that can be exported, and their columns.
//!
//! Importers rely on the number of columns. So a further column needs a parameter that asks for it.

use std::{io, iter};

use serde::Deserialize;
use symphony_model::{
    change::{Change, ChangeKind, ChangeQuery},
    listing::{ItemSelection, ListedItem, SiteState},
    records::{Page, StoredFile},
    stock::Stock,
    table::Cell,
};
use symphony_store::{DatabaseError, ItemScan, Store};

use super::{
    ExportFormat,
    body::Output,
    cells::{number, percent, rows_of, text, time, words},
    item_columns::ItemSurvey,
};

/// Files that are read at once.
const PAGE_LEN: u32 = 200;

/// A selection of rows.
pub trait List: Send + Sync + 'static {
    /// The name in the URL and in the file's name.
    const NAME: &str;

    /// Refuses an invalid selection, and fails if the database does not answer.
    fn check(&self, database: &Store) -> impl Future<Output = Result<(), DatabaseError>> + Send {
        database.ping()
    }

    /// Writes all rows. It blocks.
    fn export(self, database: &Store, format: ExportFormat, output: &mut Output) -> io::Result<()>;
}

impl List for ItemSelection {
    const NAME: &str = "items";

    async fn check(&self, database: &Store) -> Result<(), DatabaseError> {
        database.items(&self.clone().without_blanks(), None, Some(1)).await.map(drop)
    }

    fn export(self, database: &Store, format: ExportFormat, output: &mut Output) -> io::Result<()> {
        const AFTER: [&str; 8] = [
            "stock_state",
            "previous_price",
            "previous_price_currency",
            "price_change_percent",
            "price_changed_at",
            "gone_at",
            "scraped_at",
            "other_fields",
        ];
        let client = output.client();
        let mut survey = ItemSurvey::default();
        let selection = self.without_blanks();
        let scan = client.wait_for(survey_items(&mut survey, database, &selection, format));
        // A failure is passed on as the first row, so that `format.write` marks the export as incomplete.
        let (mut scan, failure) = scan.map_or_else(|error| (None, Some(Err(error))), |scan| (Some(scan), None));
        let batches = iter::from_fn(|| client.wait_for(scan.as_mut()?.next()).transpose());
        let columns = survey.into_columns(format);
        let headings = columns.headings(&["id", "site", "title", "url"], &AFTER);
        format.write(output, &headings, rows_of(failure.into_iter().chain(batches)), |listed: ListedItem| {
            let item = &listed.stored.item;
            let mut cells = Vec::with_capacity(headings.len());
            cells.extend([&item.id, &item.site, &item.title, &item.url].map(Cell::text));
            cells.extend(columns.cells(item));
            cells.push(text(listed.stock.map(Stock::name)));
            cells.extend(Cell::money(listed.old_price.as_ref()));
            cells.push(percent(listed.price_change()));
            cells.extend([listed.price_changed_at_ms, listed.gone_at_ms, Some(item.scraped_at_ms)].map(time));
            cells.push(columns.other_fields(item));
            cells
        })
    }
}

/// Notes the first items of a selection, and returns the scan of all.
async fn survey_items<'a>(
    survey: &mut ItemSurvey,
    database: &'a Store,
    selection: &ItemSelection,
    format: ExportFormat,
) -> Result<ItemScan<'a>, DatabaseError> {
    // JSON Lines has no columns.
    if format == ExportFormat::Jsonl {
        return database.scan_items(selection).await;
    }

    survey.read_feeds(database).await?;
    let scan = database.survey_items(selection, |site, fields| survey.note_raw(site, fields)).await?;
    // The scan may have found the items of a list that was stored meanwhile.
    survey.read_feeds(database).await.map(|()| scan)
}

/// A selection of changes.
#[derive(Default, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct ChangeSelection {
    /// Name of the site, or a former one.
    site: Option<String>,
    /// Kind of the change: `new`, `changed`, `gone` or `back`.
    kind: Option<ChangeKind>,
    /// Id of the item.
    item: Option<String>,
}

impl ChangeSelection {
    fn query(&self) -> ChangeQuery {
        ChangeQuery {
            site: self.site.clone(),
            kind: self.kind,
            item: self.item.clone(),
            late: true,
            ..ChangeQuery::default()
        }
    }
}

impl List for ChangeSelection {
    const NAME: &str = "changes";

    async fn check(&self, database: &Store) -> Result<(), DatabaseError> {
        database.history(&ChangeQuery { limit: Some(1), ..self.query() }).await.map(drop)
    }

    fn export(self, database: &Store, format: ExportFormat, output: &mut Output) -> io::Result<()> {
        let headings = "id at kind site item_id title url old_price old_price_currency price price_currency \
                        price_change_percent old_stock stock old_title old_url fields reading";
        let client = output.client();
        let mut scan = database.scan_changes(self.query()).map_err(io::Error::other)?;
        let batches = iter::from_fn(|| client.wait_for(scan.next()).transpose());
        let rows = rows_of(batches).map(|change| change?.parse().map_err(io::Error::other));
        format.write(output, &words(headings), rows, |Change { id, kind, item_id, site, at_ms, values, .. }| {
            let mut cells = vec![number(id), Cell::Time(at_ms)];
            cells.extend([kind.name(), &site, &item_id, &values.title, &values.url].map(Cell::text));
            cells.extend([&values.old_price, &values.price].into_iter().flat_map(|price| Cell::money(price.as_ref())));
            cells.push(percent(values.price_change()));
            cells.extend([values.old_stock, values.stock].map(|stock| text(stock.map(Stock::name))));
            let fields = serde_json::to_string(&values.fields).ok().filter(|_| !values.fields.is_empty());
            cells.extend([values.old_title, values.old_url, fields].map(text));
            let marks = [(values.correction, "correction"), (values.reading_changed, "changed"), (values.late, "late")];
            cells.push(text(marks.into_iter().find_map(|(applies, mark)| applies.then_some(mark))));
            cells
        })
    }
}

/// All sites.
#[derive(Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SiteSelection {}

impl List for SiteSelection {
    const NAME: &str = "sites";

    fn export(self, database: &Store, format: ExportFormat, output: &mut Output) -> io::Result<()> {
        let headings = words("name running_since finished_at next_at items new changed gone failed_pages problems");
        let rows = rows_of(iter::once(output.client().wait_for(database.site_states())));
        format.write(output, &headings, rows, |SiteState { name, running_since_ms, last_run }| {
            let mut cells = vec![Cell::Text(name), time(running_since_ms)];
            if let Some(run) = last_run {
                cells.extend([Some(run.finished_at_ms), run.next_at_ms].map(time));
                cells
                    .extend([run.items_seen, run.items_new, run.items_changed, run.items_gone, run.errors].map(number));
                let findings: Vec<_> = run.findings.into_iter().map(|finding| finding.text).collect();
                cells.push(Cell::Text(findings.join("\n")));
            }
            cells.resize(headings.len(), Cell::Empty);
            cells
        })
    }
}

/// A selection of files.
#[derive(Default, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct FileSelection {
    /// Only the scraper's reports, or only other files. The default is all files.
    reports: Option<bool>,
}

impl List for FileSelection {
    const NAME: &str = "files";

    fn export(self, database: &Store, format: ExportFormat, output: &mut Output) -> io::Result<()> {
        let client = output.client();
        // `Some(None)` asks for the first page. `None` ends the list, after the last page or an error.
        let mut cursor = Some(None::<String>);
        let rows = rows_of(iter::from_fn(|| {
            let page = client.wait_for(database.files(self.reports, cursor.take()?.as_deref(), Some(PAGE_LEN)));
            Some(page.map(|Page { rows, next }| {
                cursor = next.map(Some);
                rows.into_iter().map(|(file, _)| file).collect()
            }))
        }));
        format.write(output, &words("path size content_type modified_at stored_at sha256"), rows, |file: StoredFile| {
            let [modified_at, stored_at] = [file.modified_at_ms, file.stored_at_ms].map(Cell::Time);
            let [path, content_type, sha256] = [file.path, file.content_type, file.sha256].map(Cell::Text);
            vec![path, number(file.size), content_type, modified_at, stored_at, sha256]
        })
    }
}
