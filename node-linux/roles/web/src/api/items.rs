//! `POST /v1/items`: stores items.
//!
//! A manager names the term, and gets its batch stored whole or not at all. Any other client may leave the term out. The
//! good entries of such a client are stored, and the error names the others.
//!
//! `entries` and `entry` parse the body, within the memory that `admission` grants. `sharing` joins small requests.
//! `moved` concerns only items that a scraper has found at another URL.

mod admission;
mod entries;
mod entry;
mod moved;
mod sharing;

use std::{io, sync::atomic::Ordering};

use axum::{
    Json,
    extract::{Request, State},
    handler::Handler as _,
    http::StatusCode,
    response::{IntoResponse as _, Response},
};
use futures_util::FutureExt as _;
use symphony_adapters::{
    http::{BodyLimit, Problem},
    task,
};
use symphony_faults::WriteKind;
use symphony_model::{
    api::{
        TERM_HEADER,
        receipt::{Receipt, Receipts},
    },
    records::{Outcome, Token},
};
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use symphony_store::{Attempt, DatabaseError, MessageBatch};

pub(crate) use self::sharing::SharedWrites;
use self::{
    entries::{Entries, PostedBatch},
    entry::{EntryError, ItemsRequest},
};
use super::{
    authority::{self, Authorized},
    failure,
};
use crate::WebState;

/// Largest body of `POST /v1/items`, in bytes: a full batch of items of 32 KiB each.
pub(crate) const BODY_SIZE_MAX: usize = 16 * 1024 * 1024;

/// Most bytes that are parsed without waking another thread, which costs as much.
const SHORT_BODY_SIZE_MAX: usize = 4 * 1024;

pub(crate) fn routes() -> Routes<WebState> {
    let operation = Operation::change::<Receipts>(HttpMethod::Post, "/v1/items", "Store a record, or a batch")
        .takes::<ItemsRequest>()
        .optional_header(TERM_HEADER, "Term of the leader. With it, one bad entry keeps all others from being stored.")
        .fails(421, "This node does not lead, or not in that term. The response names the leader that it knows.");
    Routes::new().route(operation, post.layer(BodyLimit(BODY_SIZE_MAX).layer()))
}

async fn post(State(web): State<WebState>, request: Request) -> Result<Response, Response> {
    let leadership = web.leadership.current();
    let has_term = request.headers().contains_key(TERM_HEADER);
    let fence =
        if has_term { authority::authorize(&leadership, request.headers()) } else { authority::leading(&leadership) };
    let Authorized(fence, batch) = Authorized::read(fence, request, &web).await?;

    let results = read_and_store(&web, &fence, batch, has_term).await;
    Ok(results.map(|results| Json(Receipts { term: fence.term, results })).into_response())
}

/// Parses a batch, and stores its good entries. If the batch `is_atomic`, one bad entry keeps all from being stored.
async fn read_and_store(
    web: &WebState,
    fence: &Token,
    batch: PostedBatch,
    is_atomic: bool,
) -> Result<Vec<Receipt>, Problem> {
    let parsed = task::blocking_if(batch.size() > SHORT_BODY_SIZE_MAX, || batch.read()).await;
    let failed = |error: io::Error| Problem::new(StatusCode::INTERNAL_SERVER_ERROR).with_detail(error.to_string());
    // The shares of the memory stay taken until this function returns.
    let Entries { good, errors, shares: _shares } = parsed.map_err(failed)?;

    if is_atomic {
        return match errors.into_iter().next() {
            Some(error) => Err(error.into_problem()),
            None => store(web, fence, good).await,
        };
    }

    let results = store(web, fence, good).await?;
    refuse_unless_all_stored(results, errors)
}

/// Stores a batch, perhaps together with others.
async fn store(web: &WebState, fence: &Token, batch: MessageBatch) -> Result<Vec<Receipt>, Problem> {
    if batch.is_empty() {
        return Ok(Vec::new());
    }
    // The leader may be storing a long table. This flag makes it take shorter steps, so that it does not hold up
    // the items that arrive here, whether a scraper or another publisher has sent them.
    web.has_scraped_items.store(true, Ordering::Relaxed);

    let write = {
        let web = web.clone();
        let fence = fence.clone();
        move |batch| write_batch(web.clone(), fence.clone(), batch).boxed()
    };
    let write = web.shared_writes.store(fence, batch, write);
    let results = web.writes.observe(WriteKind::Items, fence, Box::pin(write)).await;
    let results = results.map_err(|error| failure::upload_failed(web, fence, &error))?;

    for result in &results {
        metrics::counter!("symphony_items_received_total", "outcome" => label(result.outcome)).increment(1);
    }
    Ok(results)
}

/// Stores a batch in one transaction, with the rules that were committed before.
async fn write_batch(web: WebState, fence: Token, mut batch: MessageBatch) -> Result<Vec<Receipt>, DatabaseError> {
    if let Some((head, defined)) = web.definitions.last_read().await {
        moved::restore_ids(&web.database, &defined, &mut batch).await?;
        match web.database.store_batch_at(&fence, head, batch, &defined.rules).await? {
            Attempt::Stored(receipts) => return Ok(receipts),
            Attempt::Outdated(returned) => batch = returned,
        }
    }

    let defined = web.definitions.current().await?;
    moved::restore_ids(&web.database, &defined, &mut batch).await?;
    web.database.store_batch(&fence, batch, &defined.rules).await
}

/// Returns the receipts if every entry is stored. Otherwise returns a refusal that has the receipts, and an error for each
/// entry that is not stored.
fn refuse_unless_all_stored(results: Vec<Receipt>, entry_errors: Vec<EntryError>) -> Result<Vec<Receipt>, Problem> {
    let mut errors: Vec<_> = entry_errors.into_iter().map(EntryError::into_text).collect();
    for conflict in results.iter().filter(|result| result.outcome == Outcome::Conflict) {
        let id = &conflict.message_id;
        errors.push(match &conflict.reason {
            Some(reason) => format!("message_id {id:?}: {reason}"),
            None => format!("message_id: {id:?} was used for other content; choose a new one"),
        });
    }

    let Some(first) = errors.first() else { return Ok(results) };
    let detail = format!("{first}. Only the entries in `errors` are not stored");
    Err(Problem::unprocessable(detail).with("errors", errors).with("results", results))
}

/// Returns the metric label of an outcome.
pub(crate) fn label(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Stored => "stored",
        Outcome::Duplicate => "duplicate",
        Outcome::Conflict => "conflict",
    }
}
