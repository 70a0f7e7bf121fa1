//! The page `/app/files/{sha256}/rows`: how a stored file is read as a price list.

use axum::{
    Extension,
    extract::{Path, State},
    http::{HeaderMap, Method, StatusCode, Uri},
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use symphony_adapters::task;
use symphony_feed::Scope;
use symphony_model::lists::{ListReport, ReceivedList};
use symphony_model::{
    feed::{FeedSettings, ListState},
    records::StoredFile,
};
use symphony_notify::{describe_list_state, many};
use symphony_routes::access;
use symphony_store::DatabaseError;
use tokio::sync::Semaphore;

use crate::{
    WebState, stored_file,
    ui::{
        frame::{
            layout::{self, Frames, Section},
            response::Page,
        },
        stored_items::items,
        widgets::{list, time, value},
    },
};

/// Largest file without a feed whose first rows are shown, in bytes.
const GLANCE_SIZE_MAX: u64 = 4 << 20;

/// Such files that are read at once.
static PREVIEWS: Semaphore = Semaphore::const_new(1);

/// `GET /app/files/{sha256}/rows`.
pub(crate) async fn page(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Path(sha256): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    if !access::has_proof(&web.bearer, &headers) {
        return access::to_login(&Method::GET, &uri);
    }
    let frame = frames.read(Section::Files).await;
    let page = match content(&web, &sha256).await {
        // No shared cache may keep the rows.
        Ok(Some(FilePage { name, content, reloads })) => {
            Page { reloads, is_personal: true, ..Page::ok(layout::page(&frame, &name, &content)) }
        }
        Ok(None) => Page::error(&frame, StatusCode::NOT_FOUND, "File not found", "Retention may have deleted it."),
        Err(error) => Page::database_error(&frame, &error),
    };
    page.into_response()
}

struct FilePage {
    name: String,
    content: Markup,
    /// Whether a list of the file is about to change its state.
    reloads: bool,
}

/// Returns none if the file is not stored.
async fn content(web: &WebState, sha256: &str) -> Result<Option<FilePage>, DatabaseError> {
    let Some(file) = web.database.file(sha256).await? else { return Ok(None) };
    let lists = web.database.received_lists_of_file(sha256).await?;
    let name = lists.first().map_or(&file.path, |list| &list.path).rsplit('/').next().unwrap_or_default().to_owned();
    let read = lists.iter().find(|list| list.report != ListReport::default());
    let rows = match read {
        Some(list) => rows(&list.report, matches!(list.state, ListState::Stored)),
        None => preview_rows(web, &file, lists.first()).await?,
    };
    let content = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/files" { "Files" } }
        div.heading {
            h1 { (name) }
            p { a href={ "/app/files/" (file.sha256) } download { "Download" } " " span.muted { (value::size(file.size)) } }
        }
        @for list in &lists {
            @let is_troubled = matches!(list.state, ListState::Held | ListState::Refused) || list.report.bad_rows > 0;
            p.banner.bad[is_troubled].good[!is_troubled && list.report.differences.is_empty() && list.state == ListState::Stored] {
                a href=(list::url("/app/", [("site", list.settings.name.as_str())])) { (list.settings.name) }
                ", " (time::full(list.modified_at_ms)) ": " (value::prose(&describe_list_state(list)))
                @if list.state == ListState::Stored && list.report.bad_rows > 0 {
                    " " a href="#problems" { (many(list.report.bad_rows, "row")) " cannot be read." }
                }
            }
            (evidence(&list.evidence()))
        }
        @if lists.is_empty() {
            p.banner { (value::prose("No feed has this file, so it has made no items. Add it on the page Lists, or run `symphony preview FILE` for the settings of a feed.")) }
        }
        (rows)
    };
    let is_pending =
        |list: &ReceivedList| matches!(list.state, ListState::Waiting | ListState::Accepted | ListState::Storing);
    Ok(Some(FilePage { name, content, reloads: lists.iter().any(is_pending) }))
}

/// Returns the first rows of a file that the leader has not read.
async fn preview_rows(web: &WebState, file: &StoredFile, list: Option<&ReceivedList>) -> Result<Markup, DatabaseError> {
    let Some(permit) = PREVIEWS.try_acquire().ok().filter(|_| file.size <= GLANCE_SIZE_MAX) else {
        return Ok(
            html! { p.muted { (value::prose("Its rows cannot be shown now. Download it, and run `symphony preview FILE`.")) } },
        );
    };
    let settings = list.map_or_else(FeedSettings::default, |list| list.settings.clone());
    let content = stored_file::content(&web.database, &file.sha256).await?;
    let reader = web.application.table_reader();
    // The reading goes on if the client hangs up, so it keeps the permit.
    let read = task::blocking(move || {
        let report = symphony_feed::check(reader, content, &settings, Scope::Glance).0;
        drop(permit);
        report
    });
    let damaged = |_| ListReport { refusal: Some("the file is damaged".to_owned()), ..ListReport::default() };
    let report = read.await.unwrap_or_else(damaged);
    Ok(html! {
        @if let Some(refusal) = &report.refusal { p { "As a price list, it cannot be read: " (value::prose(refusal)) "." } }
        (rows(&report, false))
    })
}

/// Returns the rows that show how a list differs from the last one.
pub(crate) fn evidence(rows: &[String]) -> Markup {
    html! { @if !rows.is_empty() { blockquote.evidence { @for row in rows { p { (row) } } } } }
}

/// Returns how a file was read. Rows link to their items if these `are_stored`.
pub(crate) fn rows(report: &ListReport, are_stored: bool) -> Markup {
    let width = report.first_rows.iter().map(|row| row.cells.len()).max().unwrap_or_default();
    html! {
        @if !report.first_rows.is_empty() {
            section.part {
                h2 #first-rows { "First rows" }
                p.muted {
                    "Read as " (report.format) "."
                    @for column in &report.columns { " " (column.letter) ": " code { (column.field) } }
                }
                @for warning in report.warnings.iter().chain(&report.notes) { p.remark { (value::prose(&value::capitalized(warning))) "." } }
                div.sheet role="region" aria-labelledby="first-rows" tabindex="0" {
                    table {
                        thead { tr { th scope="col" { "Row" } th scope="col" { "Read as" } @if width > 0 { th scope="colgroup" colspan=(width) { "Cells" } } } }
                        tbody {
                            @for row in &report.first_rows {
                                tr {
                                    th scope="row" { (row.row) }
                                    @match &row.item_id {
                                        Some(id) if are_stored => td { a href=(items::item_url(id)) { (row.outcome) } },
                                        Some(_) => td { (row.outcome) },
                                        None if row.is_bad => td { a.alarm href="#problems" { "cannot be read" } },
                                        None => td.muted { (row.outcome) },
                                    }
                                    @for column in 0..width { td { (row.cells.get(column).map_or("", String::as_str)) } }
                                }
                            }
                        }
                    }
                }
            }
        }
        @if report.bad_rows > 0 {
            section.part #problems {
                h2 { (many(report.bad_rows, "row")) " cannot be read" }
                @if report.bad_rows > report.problems.len() as u64 { p.muted { "These are the first " (value::count(report.problems.len() as u64)) "." } }
                ul.entries { @for problem in &report.problems { li { div { (value::prose(&value::capitalized(&problem.to_string()))) } } } }
            }
        }
    }
}
