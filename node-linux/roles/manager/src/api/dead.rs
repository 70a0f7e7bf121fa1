//! `/v1/dead-letters`, `/v1/dead-mails` and `/v1/dead-files`: messages, mails and files that were given up.
//!
//! `GET` returns the oldest, up to `limit=N`. `POST` to `…/retry` or `…/discard` takes `id=…` or `all=true`. The id
//! of a file is its path.

use std::fmt::Debug;

use axum::{
    Json,
    extract::{Query, State},
};
use serde::Deserialize;
use symphony_adapters::http::Problem;
use symphony_model::{
    api::{Changed, DeadLetterInfo, DeadList},
    records::{DeadFile, DeadMail, Token},
};
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use symphony_store::Store;

use super::{leader::no_leader, unavailable::unavailable};
use crate::{dead_letters::LetterStore, known_leader::KnownLeader};

/// The places where dead letters, mails and files are kept.
#[derive(Clone)]
pub(crate) struct DeadEntries {
    pub(crate) letters: LetterStore,
    pub(crate) database: Store,
    pub(crate) known_leader: KnownLeader,
}

impl DeadEntries {
    /// Returns the leader's fence token, which a change of a dead mail or file needs.
    fn fence_token(&self) -> Result<Token, Problem> {
        Ok(self.known_leader.current().ok_or_else(no_leader)?.token)
    }
}

pub(crate) fn routes() -> Routes<DeadEntries> {
    let list = |operation: Operation| operation.needs_token().query::<Limit>();

    Routes::new()
        .route(
            list(Operation::get::<DeadList<DeadLetterInfo>>("/v1/dead-letters", "List messages that were given up")),
            list_letters,
        )
        .route(
            list(Operation::get::<DeadList<DeadMail>>("/v1/dead-mails", "List mails that were given up")),
            list_mails,
        )
        .route(
            list(Operation::get::<DeadList<DeadFile>>("/v1/dead-files", "List files that were given up")),
            list_files,
        )
        .route(
            Operation::get::<DeadLetterInfo>("/v1/dead-letter", "Get a dead letter with its body")
                .needs_token()
                .query::<LetterQuery>()
                .fails(404, "There is no such entry."),
            show_letter,
        )
        .route(action("/v1/dead-letters/retry", "Publish dead letters again"), retry_letters)
        .route(action("/v1/dead-letters/discard", "Delete dead letters"), discard_letters)
        .route(action("/v1/dead-mails/retry", "Send dead mails again"), retry_mails)
        .route(action("/v1/dead-mails/discard", "Delete dead mails"), discard_mails)
        .route(action("/v1/dead-files/retry", "Fetch dead files again"), retry_files)
}

type JsonResult<T> = Result<Json<T>, Problem>;

async fn list_letters(
    State(dead): State<DeadEntries>,
    Query(limit): Query<Limit>,
) -> JsonResult<DeadList<DeadLetterInfo>> {
    Ok(Json(dead.letters.list(limit.get()?).await.map_err(unavailable)?))
}

#[derive(Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
struct LetterQuery {
    /// Id of the message.
    id: String,
}

async fn show_letter(
    State(dead): State<DeadEntries>,
    Query(LetterQuery { id }): Query<LetterQuery>,
) -> JsonResult<DeadLetterInfo> {
    dead.letters.show(&id).await.map_err(unavailable)?.map(Json).ok_or_else(|| unknown("dead letter", &id))
}

async fn retry_letters(
    State(dead): State<DeadEntries>,
    Query(selection): Query<Selection<String>>,
) -> JsonResult<Changed> {
    let id = selection.id()?;
    let changed = dead.letters.replay(id.as_deref()).await.map_err(unavailable)?;
    confirm("retried", "dead letter", id.as_ref(), changed)
}

async fn discard_letters(
    State(dead): State<DeadEntries>,
    Query(selection): Query<Selection<String>>,
) -> JsonResult<Changed> {
    let id = selection.id()?;
    let changed = dead.letters.discard(id.as_deref()).await.map_err(unavailable)?;
    confirm("discarded", "dead letter", id.as_ref(), changed)
}

async fn list_mails(State(dead): State<DeadEntries>, Query(limit): Query<Limit>) -> JsonResult<DeadList<DeadMail>> {
    let (entries, total) = dead.database.dead_mails(limit.get()?.into()).await.map_err(unavailable)?;
    Ok(Json(DeadList { total, entries }))
}

async fn retry_mails(State(dead): State<DeadEntries>, Query(selection): Query<Selection<i64>>) -> JsonResult<Changed> {
    let id = selection.id()?;
    let changed = dead.database.retry_mails(&dead.fence_token()?, id).await.map_err(unavailable)?;
    confirm("retried", "dead mail", id.as_ref(), changed)
}

async fn discard_mails(
    State(dead): State<DeadEntries>,
    Query(selection): Query<Selection<i64>>,
) -> JsonResult<Changed> {
    let id = selection.id()?;
    let changed = dead.database.discard_mails(&dead.fence_token()?, id).await.map_err(unavailable)?;
    confirm("discarded", "dead mail", id.as_ref(), changed)
}

async fn list_files(State(dead): State<DeadEntries>, Query(limit): Query<Limit>) -> JsonResult<DeadList<DeadFile>> {
    let (entries, total) = dead.database.dead_files(limit.get()?.into()).await.map_err(unavailable)?;
    Ok(Json(DeadList { total, entries }))
}

async fn retry_files(
    State(dead): State<DeadEntries>,
    Query(selection): Query<Selection<String>>,
) -> JsonResult<Changed> {
    let path = selection.id()?;
    let changed = dead.database.retry_files(&dead.fence_token()?, path.as_deref()).await.map_err(unavailable)?;
    confirm("retried", "dead file", path.as_ref(), changed)
}

/// Logs an action, and returns the number of changed entries. If `id` selected one and there is none, returns 404.
fn confirm(action: &str, kind: &str, id: Option<&impl Debug>, changed: u64) -> JsonResult<Changed> {
    tracing::info!(kind, id = id.map(tracing::field::debug), changed, "{action} by an operator");
    match id {
        Some(id) if changed == 0 => Err(unknown(kind, id)),
        _ => Ok(Json(Changed { changed })),
    }
}

fn unknown(kind: &str, id: &impl Debug) -> Problem {
    Problem::not_found(format!("there is no {kind} {id:?}"))
}

/// Selects one entry by `id=…`, or all by `all=true`. An empty query selects nothing, so that nobody deletes all by
/// mistake.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Selection<T> {
    id: Option<T>,
    #[serde(default)]
    all: bool,
}

impl<T> Selection<T> {
    /// Returns the selected id; none for all.
    ///
    /// # Errors
    /// 400 if the query has neither `id` nor `all=true`, or both.
    fn id(self) -> Result<Option<T>, Problem> {
        match self {
            Self { id: Some(id), all: false } => Ok(Some(id)),
            Self { id: None, all: true } => Ok(None),
            _ => Err(Problem::bad_request("select by id=… or all=true")),
        }
    }
}

/// Limits the number of entries in an answer.
#[derive(Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
struct Limit {
    /// Most entries, 1 to 1000. The default is 50.
    #[schemars(range(min = 1, max = Limit::MAX))]
    limit: Option<u16>,
}

impl Limit {
    const DEFAULT: u16 = 50;
    const MAX: u16 = 1000;

    /// Returns the limit.
    ///
    /// # Errors
    /// 400 if it is out of range.
    fn get(&self) -> Result<u16, Problem> {
        let limit = self.limit.unwrap_or(Self::DEFAULT);
        if (1..=Self::MAX).contains(&limit) {
            Ok(limit)
        } else {
            Err(Problem::bad_request(format!("limit must be from 1 to {}", Self::MAX)))
        }
    }
}

/// Describes a route that acts on a [`Selection`].
fn action(path: &str, summary: &str) -> Operation {
    Operation::change::<Changed>(HttpMethod::Post, path, summary)
        .parameter::<String>("query", "id", "Id of one message or mail, or path of one file.")
        .parameter::<bool>("query", "all", "Selects all entries. A request needs either `id` or `all=true`.")
        .fails(404, "There is no such entry.")
}
