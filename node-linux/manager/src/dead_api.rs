//! `/v1/dead-letters`, `/v1/dead-mails` and `/v1/dead-files`: messages, mails and files that were given up.
//!
//! `GET` returns the oldest, up to `limit=N`. `POST` to `…/retry` or `…/discard` takes `id=…` or `all=true`. The id
//! of a file is its path.

use std::fmt::Debug;

use axum::{
    Json, Router,
    extract::{Query, State},
    routing::{get, post},
};
use serde::Deserialize;
use symphony_model::{
    api::{Changed, DeadLetterInfo, DeadList},
    records::Token,
};
use symphony_protocols::http::Problem;
use symphony_service::openapi::Operation;
use symphony_store::Store;

use super::{dead_letters::LetterStore, leader_api::no_leader, unavailable::unavailable};
use crate::{
    compat::dead_api::{Files, Letters, Mails, REPLAY_PATH, Replayed, Retried},
    known_leader::Route,
};

pub(crate) fn routes(store: LetterStore, database: Store, route: Route) -> Router {
    let letters = Router::new()
        .route("/v1/dead-letters", get(list_letters))
        .route("/v1/dead-letter", get(show_letter))
        .route("/v1/dead-letters/retry", post(retry_letters))
        .route(REPLAY_PATH, post(retry_letters))
        .route("/v1/dead-letters/discard", post(discard_letters))
        .with_state(store);
    let rows = Router::new()
        .route("/v1/dead-mails", get(list_mails))
        .route("/v1/dead-mails/retry", post(retry_mails))
        .route("/v1/dead-mails/discard", post(discard_mails))
        .route("/v1/dead-files", get(list_files))
        .route("/v1/dead-files/retry", post(retry_files))
        .with_state(Rows { database, route });
    letters.merge(rows)
}

type LetterState = State<LetterStore>;
type JsonResult<T> = Result<Json<T>, Problem>;

async fn list_letters(State(store): LetterState, Query(limit): Query<Limit>) -> JsonResult<Letters> {
    Ok(Json(store.list(limit.get()?).await.map_err(unavailable)?.into()))
}

#[derive(Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
struct LetterQuery {
    /// Id of the message.
    id: String,
}

async fn show_letter(
    State(store): LetterState,
    Query(LetterQuery { id }): Query<LetterQuery>,
) -> JsonResult<DeadLetterInfo> {
    store.show(&id).await.map_err(unavailable)?.map(Json).ok_or_else(|| unknown("dead letter", &id))
}

async fn retry_letters(State(store): LetterState, Query(selection): Query<Selection<String>>) -> JsonResult<Replayed> {
    let id = selection.id()?;
    let changed = store.replay(id.as_deref()).await.map_err(unavailable)?;
    confirm("retried", "dead letter", id.as_ref(), changed)
}

async fn discard_letters(State(store): LetterState, Query(selection): Query<Selection<String>>) -> JsonResult<Changed> {
    let id = selection.id()?;
    let changed = store.discard(id.as_deref()).await.map_err(unavailable)?;
    confirm("discarded", "dead letter", id.as_ref(), changed)
}

/// Dead mails and files are rows of the database, which only a leader's token can change.
#[derive(Clone)]
struct Rows {
    database: Store,
    route: Route,
}

impl Rows {
    fn token(&self) -> Result<Token, Problem> {
        Ok(self.route.current().ok_or_else(no_leader)?.token)
    }
}

async fn list_mails(State(rows): State<Rows>, Query(limit): Query<Limit>) -> JsonResult<Mails> {
    let (entries, total) = rows.database.dead_mails(limit.get()?.into()).await.map_err(unavailable)?;
    Ok(Json(DeadList { total, entries }.into()))
}

async fn retry_mails(State(rows): State<Rows>, Query(selection): Query<Selection<i64>>) -> JsonResult<Retried> {
    let id = selection.id()?;
    let changed = rows.database.retry_mails(&rows.token()?, id).await.map_err(unavailable)?;
    confirm("retried", "dead mail", id.as_ref(), changed)
}

async fn discard_mails(State(rows): State<Rows>, Query(selection): Query<Selection<i64>>) -> JsonResult<Changed> {
    let id = selection.id()?;
    let changed = rows.database.discard_mails(&rows.token()?, id).await.map_err(unavailable)?;
    confirm("discarded", "dead mail", id.as_ref(), changed)
}

async fn list_files(State(rows): State<Rows>, Query(limit): Query<Limit>) -> JsonResult<Files> {
    let (entries, total) = rows.database.dead_files(limit.get()?.into()).await.map_err(unavailable)?;
    Ok(Json(DeadList { total, entries }.into()))
}

async fn retry_files(State(rows): State<Rows>, Query(selection): Query<Selection<String>>) -> JsonResult<Retried> {
    let path = selection.id()?;
    let changed = rows.database.retry_files(&rows.token()?, path.as_deref()).await.map_err(unavailable)?;
    confirm("retried", "dead file", path.as_ref(), changed)
}

/// Logs an action, and returns the number of changed entries. If `id` selected one and there is none, returns 404.
fn confirm<T: From<Changed>>(action: &str, kind: &str, id: Option<&impl Debug>, changed: u64) -> JsonResult<T> {
    tracing::info!(kind, id = id.map(tracing::field::debug), changed, "{action} by an operator");
    match id {
        Some(id) if changed == 0 => Err(unknown(kind, id)),
        _ => Ok(Json(Changed { changed }.into())),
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

/// Describes the routes for OpenAPI.
pub(crate) fn describe() -> Vec<Operation> {
    let list = |operation: Operation| operation.needs_token().query::<Limit>();
    vec![
        list(Operation::get::<Letters>("/v1/dead-letters", "List messages that were given up")),
        list(Operation::get::<Mails>("/v1/dead-mails", "List mails that were given up")),
        list(Operation::get::<Files>("/v1/dead-files", "List files that were given up")),
        Operation::get::<DeadLetterInfo>("/v1/dead-letter", "Get a dead letter with its body")
            .needs_token()
            .query::<LetterQuery>()
            .fails(404, "There is no such entry."),
        action::<Replayed>("/v1/dead-letters/retry", "Publish dead letters again"),
        action::<Replayed>(REPLAY_PATH, "Deprecated: the same as /v1/dead-letters/retry").deprecated(),
        action::<Changed>("/v1/dead-letters/discard", "Delete dead letters"),
        action::<Retried>("/v1/dead-mails/retry", "Send dead mails again"),
        action::<Changed>("/v1/dead-mails/discard", "Delete dead mails"),
        action::<Retried>("/v1/dead-files/retry", "Fetch dead files again"),
    ]
}

/// Describes a route that acts on a [`Selection`].
fn action<T: schemars::JsonSchema>(path: &str, summary: &str) -> Operation {
    Operation::change::<T>("post", path, summary)
        .parameter::<String>("query", "id", "Id of one message or mail, or path of one file.")
        .parameter::<bool>("query", "all", "Selects all entries. A request needs either `id` or `all=true`.")
        .fails(404, "There is no such entry.")
}
