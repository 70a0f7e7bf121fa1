//! The page `/app/files`, a list of files.

use axum::extract::{Query, State};
use maud::{Markup, html};
use serde::Deserialize;
use symphony_model::records::{Page as Rows, StoredFile};
use url::form_urlencoded::Serializer;

use super::{
    Page,
    layout::{self, Frame, Section},
    time, value,
};
use crate::web::WebState;

/// A file, and the path under which its content came first, if that is another one.
type FileRow = (StoredFile, Option<String>);

/// Query of the URL. Unknown parameters are ignored, because links from other sites may add some.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct FilesQuery {
    cursor: Option<String>,
}

/// `GET /app/files`.
pub(super) async fn page(State(web): State<WebState>, Query(query): Query<FilesQuery>) -> Page {
    let frame = Frame::new(&web.leadership.current(), Section::Files);
    let cursor = query.cursor.as_deref().filter(|cursor| !cursor.is_empty());
    let kept = web.retention.of_files().unwrap_or_default();
    match web.database.files_with_first_paths(cursor, None).await {
        Ok(rows) => Page::ok(layout::page(&frame, "Files", &render(cursor, &rows, time::now_ms(), &kept))),
        Err(error) => Page::database_error(&frame, &error),
    }
}

fn render(cursor: Option<&str>, page: &Rows<FileRow>, now_ms: i64, kept: &str) -> Markup {
    html! {
        div.heading {
            h1 { "Files" }
            p.muted { "Processed data, as fetched from the FTP server. " (kept) }
        }
        @if page.rows.is_empty() {
            div.notice {
                h2 { @if cursor.is_some() { "No more files" } @else { "No files yet" } }
                p { "Files appear here after the scraper has uploaded them and the manager has fetched them." }
            }
        } @else {
            (table(&page.rows, now_ms))
        }
        nav.pages aria-label="Pages" {
            @if cursor.is_some() { a.button.quiet href="/app/files" { "← First page" } }
            @if let Some(next) = &page.next { a.button rel="next" href=(url(next)) { "Next page →" } }
        }
    }
}

fn table(rows: &[FileRow], now_ms: i64) -> Markup {
    html! {
        table.items {
            thead {
                tr {
                    th scope="col" { "File" }
                    th.number scope="col" { "Size" }
                    th.moment scope="col" { "Stored" }
                }
            }
            tbody {
                @for (file, first_path) in rows {
                    tr {
                        td.title {
                            a href=(download_url(file, first_path.is_some())) download { (name(file)) }
                            ul.facts {
                                li { (file.content_type) }
                                li { span.name { "From" } " " (file.path) }
                                @if let Some(first_path) = first_path {
                                    li { span.name { "Same content as" } " " (first_path) }
                                }
                                li { span.name { "SHA-256" } " " code { (file.sha256.get(..12).unwrap_or(&file.sha256)) "…" } }
                            }
                        }
                        td.number { (value::size(file.size)) }
                        td.moment { (time::ago(file.stored_at_ms, now_ms)) }
                    }
                }
            }
        }
    }
}

fn name(file: &StoredFile) -> &str {
    file.path.rsplit('/').find(|name| !name.is_empty()).unwrap_or(&file.path)
}

fn download_url(file: &StoredFile, is_copy: bool) -> String {
    let url = format!("/app/files/{}", file.sha256);
    if is_copy {
        format!("{url}?{}", Serializer::new(String::new()).append_pair("path", &file.path).finish())
    } else {
        url
    }
}

fn url(cursor: &str) -> String {
    format!("/app/files?{}", Serializer::new(String::new()).append_pair("cursor", cursor).finish())
}
