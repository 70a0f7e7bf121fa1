//! `/v1/files`: stores the files that managers upload, and lists them for programs.
//!
//! `upload` reads the form of a new file, and `download` sends the content of a stored one.

mod download;
mod upload;

use axum::{
    Json,
    extract::{Multipart, Path, Query, State},
    handler::Handler as _,
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use symphony_adapters::http::{BodyLimit, Problem};
use symphony_config::{FileMails, Mail};
use symphony_faults::WriteKind;
use symphony_model::{
    api::{FORMAT_HEADER, FileResponse},
    records::{Outcome, Page, StoredFile},
    run::is_report,
};
use symphony_notify::wording;
use symphony_routes::{paging::link_to_next, problem::read_failed};
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use symphony_store::DatabaseError;
use tokio::sync::Semaphore;

use self::download::ContentQuery;
pub(crate) use self::download::content;
use super::{
    authority::{self, Authorized},
    failure, items,
};
use crate::WebState;

/// Largest content, in bytes.
pub(crate) const CONTENT_SIZE_MAX: usize = 64 * 1024 * 1024;
/// Largest body of `POST /v1/files`, in bytes: the content and the rest of the form.
pub const BODY_SIZE_MAX: usize = CONTENT_SIZE_MAX + 64 * 1024;
/// Files held in memory at once while they are received: a web node must fit into 192 MiB.
pub static UPLOADS: Semaphore = Semaphore::const_new(1);

pub(crate) fn routes() -> Routes<WebState> {
    let with_hash = |operation: Operation| operation.segment::<String>("sha256", "SHA-256 of the content.");
    let form = serde_json::json!({
        "type": "object",
        "description": "Other parts are ignored if the request has the header `symphony-format`, and refused if not.",
        "required": ["path", "modified_at_ms", "sha256", "file"],
        "properties": {
            "path": { "type": "string", "description": "Path on the FTP server." },
            "modified_at_ms": { "type": "integer", "description": "Modification time on the FTP server." },
            "sha256": { "type": "string", "description": "SHA-256 of the content in lower-case hexadecimal." },
            "file": { "type": "string", "format": "binary", "description": "The content, up to 64 MiB." },
        },
    });

    Routes::new()
        .route(
            Operation::get::<Page<StoredFile>>("/v1/files", "List files, the latest first").query::<FileQuery>(),
            list,
        )
        .route(
            with_hash(Operation::get::<StoredFile>("/v1/files/{sha256}", "Get a file without its content")),
            describe,
        )
        .route(
            with_hash(Operation::new(HttpMethod::Get, "/v1/files/{sha256}/content", "Download a file"))
                .query::<ContentQuery>()
                .returns_media("*/*")
                .responds(304, "`If-None-Match` names this content.")
                .needs_token(),
            content,
        )
        .route(
            authority::needs_term(Operation::change::<FileResponse>(HttpMethod::Post, "/v1/files", "Store a file"))
                .takes_media("multipart/form-data", form)
                .responds(200, "The file was stored before.")
                .returns::<FileResponse>(201, "The file is new."),
            store.layer(BodyLimit(BODY_SIZE_MAX).layer()),
        )
}

/// `POST /v1/files`: stores a file under the term of the request; 201 if it is new, 200 if not.
async fn store(
    State(web): State<WebState>,
    headers: HeaderMap,
    Authorized(fence, form): Authorized<Multipart>,
) -> Result<Response, Problem> {
    let _permit = UPLOADS.acquire().await;
    // A sender that names its format may be a later version, so unknown parts of its form are ignored.
    let names_format = headers.contains_key(FORMAT_HEADER);
    let file = upload::read(form, names_format).await?;

    let write = async {
        let is_list = web.definitions.current().await?.feeds.is_path_of_list(&file.path);
        match mails_about(&file.path, is_list, &web.config.mail) {
            FileMails::Daily => web.database.store_file_for_digest(&fence, &file, wording::new_file(&file)).await,
            FileMails::Each => web.database.store_file(&fence, &file, Some(wording::new_file(&file))).await,
            FileMails::Off => web.database.store_file(&fence, &file, None).await,
        }
    };
    let stored = web.writes.observe(WriteKind::File, &fence, Box::pin(write)).await;

    // The store verifies the hash. Only after a refusal is it computed again, to tell the client the right one.
    if let Err(error @ DatabaseError::Invalid(_)) = &stored {
        let wrong_hash = upload::wrong_hash(file).await;
        return Err(wrong_hash.unwrap_or_else(|| failure::write_failed(&web, &fence, error)));
    }
    let outcome = stored.map_err(|error| failure::write_failed(&web, &fence, &error))?;
    metrics::counter!("symphony_files_received_total", "outcome" => items::label(outcome)).increment(1);

    let location = format!("/v1/files/{}", file.sha256);
    let response = Json(FileResponse { term: fence.term, sha256: file.sha256, outcome });
    match outcome {
        Outcome::Stored => Ok((StatusCode::CREATED, [(header::LOCATION, location)], response).into_response()),
        Outcome::Duplicate => Ok(response.into_response()),
        // `Outcome` also serves items, whose message ids can conflict. The store never returns this for a file.
        Outcome::Conflict => {
            Err(Problem::content(StatusCode::UNPROCESSABLE_ENTITY, "this key was used before for another file"))
        }
    }
}

/// Returns how a new file is mailed.
fn mails_about(path: &str, is_list: bool, settings: &Mail) -> FileMails {
    // The scraper may write a report after each run, so reports are mailed only if `mail.reports` asks for that.
    if is_report(path) {
        let is_mailed = settings.reports && settings.files != FileMails::Off;
        return if is_mailed { FileMails::Each } else { FileMails::Off };
    }

    // A price list needs no mail as a file, because other mails tell what it has changed.
    if is_list { FileMails::Off } else { settings.files }
}

/// Which page of files.
#[derive(Debug, Default, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct FileQuery {
    /// `next` of the previous page.
    cursor: Option<String>,
    /// Rows on a page, 1 to 200. The default is 50.
    #[schemars(range(min = 1, max = 200))]
    limit: Option<u32>,
}

/// `GET /v1/files`: a page of files, with a link to the next page.
async fn list(
    State(web): State<WebState>,
    Query(query): Query<FileQuery>,
) -> Result<(HeaderMap, Json<Page<StoredFile>>), Problem> {
    let page = web.database.files(None, query.cursor.as_deref(), query.limit).await;
    let Page { rows, next } = page.map_err(|error| read_failed(&error))?;
    let page = Page { rows: rows.into_iter().map(|(file, _)| file).collect(), next };

    let headers = link_to_next("/v1/files", page.next.as_deref(), |link| {
        if let Some(limit) = query.limit {
            link.append_pair("limit", &limit.to_string());
        }
    });
    Ok((headers, Json(page)))
}

/// `GET /v1/files/{sha256}`: a file without its content.
async fn describe(State(web): State<WebState>, Path(sha256): Path<String>) -> Result<Json<StoredFile>, Problem> {
    find(&web, &sha256).await.map(Json)
}

/// Returns a stored file. The error for an unknown one says for how long files are kept.
async fn find(web: &WebState, sha256: &str) -> Result<StoredFile, Problem> {
    let file = web.database.file(sha256).await.map_err(|error| read_failed(&error))?;
    file.ok_or_else(|| {
        let kept = web.config.retention.of_files().map(|kept| format!(". {kept}")).unwrap_or_default();
        Problem::not_found(format!("there is no file of this SHA-256{kept}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_are_mailed_one_by_one_on_request_and_lists_never() {
        use FileMails::{Daily, Each, Off};
        let mails = |path, is_list, reports| {
            [Daily, Each, Off].map(|files| mails_about(path, is_list, &Mail { files, reports, ..Mail::default() }))
        };
        let report = "/shop-20270115T080000Z-0a1b2c3d.csv";
        assert_eq!(mails("/camera.jpg", false, false), [Daily, Each, Off]);
        assert_eq!(mails(report, false, true), [Each, Each, Off]);
        assert_eq!(mails(report, false, false), [Off; 3]);
        assert_eq!(mails("/prices.csv", true, true), [Off; 3]);
    }
}
