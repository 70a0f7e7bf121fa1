//! `POST /v1/uploads`: a price list that comes over HTTP, for a feed or only to be looked at.

use axum::{
    Json,
    body::{Body, Bytes, to_bytes},
    extract::{Query, State},
    http::StatusCode,
};
use schemars::JsonSchema;
use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use symphony_adapters::{http::Problem, task};
use symphony_faults::WriteKind;
use symphony_model::{
    feed::link::upload_path,
    records::{FileState, NewFile},
};
use symphony_routes::{previews::Upload, problem::read_failed};
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use symphony_store::FetchedFile;

use crate::{
    WebState,
    api::{
        authority, failure,
        files::{CONTENT_SIZE_MAX, UPLOADS},
    },
    stored_file,
};

/// What an upload is for.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct UploadQuery {
    /// Name of the file.
    name: String,
    /// The feed that reads it as its newest list. Without one, it is only stored.
    feed: Option<String>,
    /// A stored file that takes the place of the body.
    sha256: Option<String>,
}

pub(crate) fn routes() -> Routes<WebState> {
    let upload =
        Operation::change::<Upload>(HttpMethod::Post, "/v1/uploads", "Upload a price list").query::<UploadQuery>();

    Routes::new().route(takes_file(upload).fails(404, "There is no such feed or stored file."), store)
}

/// Describes an operation whose body is a file.
pub fn takes_file(operation: Operation) -> Operation {
    operation.takes_media("application/octet-stream", serde_json::json!({"type": "string", "format": "binary"}))
}

/// Reads a body that is a file. The caller must hold a permit of [`UPLOADS`].
pub async fn read(body: Body) -> Result<Bytes, Problem> {
    let too_large = format!("the file is incomplete, or has more than {} MiB", CONTENT_SIZE_MAX >> 20);
    match to_bytes(body, CONTENT_SIZE_MAX).await {
        Ok(content) if content.is_empty() => Err(Problem::unprocessable("the file is empty")),
        Ok(content) => Ok(content),
        Err(_) => Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE).with_detail(too_large)),
    }
}

/// Returns the content of a stored file.
pub(crate) async fn stored(web: &WebState, sha256: &str) -> Result<Bytes, Problem> {
    let content = stored_file::content(&web.database, sha256).await.map_err(|error| read_failed(&error))?;
    Some(content)
        .filter(|it| !it.is_empty())
        .ok_or_else(|| Problem::not_found("the file is not stored; upload it again"))
}

async fn store(
    State(web): State<WebState>,
    Query(query): Query<UploadQuery>,
    body: Body,
) -> Result<Json<Upload>, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let failed = |error| failure::write_failed(&web, &fence, &error);
    let _permit = UPLOADS.acquire().await;
    let content = match &query.sha256 {
        Some(sha256) => stored(&web, sha256).await?,
        None => read(body).await?,
    };
    let path = upload_path(query.feed.as_deref().unwrap_or_default(), &query.name);
    let feeds = web.definitions.current().await.map_err(failed)?.feeds.clone();
    let feed = feeds.for_path(&path);
    if let (Some(name), None) = (&query.feed, feed) {
        return Err(Problem::not_found(format!("there is no feed {name:?}")));
    }
    let hashed = task::blocking(move || (hex::encode(Sha256::digest(&content)), Vec::from(content))).await;
    let (sha256, content) = hashed.map_err(|_| Problem::unprocessable("the file cannot be read"))?;
    let modified_at_ms = web.database.now_ms().await.map_err(failed)?;
    let state = FileState { path: path.clone(), size: content.len() as u64, modified_at_ms };
    let content_type = "application/octet-stream".to_owned();
    let file = NewFile { path: path.clone(), modified_at_ms, content_type, sha256: sha256.clone(), content };
    let write = Box::pin(web.database.store_file(&fence, &file, None));
    web.writes.observe(WriteKind::File, &fence, write).await.map_err(failed)?;
    // A file's entry in the ledger is marked as gone when the FTP server no longer lists the file. An upload was never on
    // that server, so its entry is marked at once.
    web.database.mark_gone(&fence, &[state]).await.map_err(failed)?;
    if let Some(feed) = feed.filter(|feed| feeds.is_active(feed)) {
        let file = FetchedFile { path: file.path, sha256: file.sha256, modified_at_ms, stored_at_ms: modified_at_ms };
        web.database.add_received_list(&fence, feed, &file).await.map_err(failed)?;
    }
    Ok(Json(Upload { sha256, path, pages: None }))
}
