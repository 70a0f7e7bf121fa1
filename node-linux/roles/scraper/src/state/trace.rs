//! `GET /v1/trace?item=…` of the scraper: the steps of an item up to the queue, from the journals.

use std::{
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use axum::{
    Json, Router,
    extract::{Query, State},
    routing::get,
};
use serde::Deserialize;
use symphony_adapters::{http::Problem, task};
use symphony_model::api::{TraceResponse, TraceStep, TraceStepKind};

use super::{
    folder::{self, API_SITES},
    journal,
    ledger::{Publication, Published},
};

/// `Retry-After` if a journal cannot be read.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Returns the route for the journals below `state`.
pub fn routes(state: PathBuf) -> Router {
    Router::new().route("/v1/trace", get(trace)).with_state(state)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JournalQuery {
    item: String,
}

async fn trace(
    State(state): State<PathBuf>,
    Query(JournalQuery { item }): Query<JournalQuery>,
) -> Result<Json<TraceResponse>, Problem> {
    let steps = steps(&state, &item).await;
    let steps = steps.map_err(|error| Problem::unavailable(error.to_string(), RETRY_AFTER))?;
    if steps.is_empty() {
        return Err(Problem::not_found(format!("this scraper has not published an item {item:?}")));
    }
    let mut trace = TraceResponse { item, steps };
    trace.sort();
    Ok(Json(trace))
}

/// Returns the steps of the item's latest messages, from the journals of all sites.
async fn steps(state: &Path, item: &str) -> io::Result<Vec<TraceStep>> {
    let mut steps = Vec::new();
    let Ok(id) = item.parse() else { return Ok(steps) };
    let state = state.to_owned();
    task::blocking(move || {
        for site in [folder::below(&state)?, folder::below(&state.join(API_SITES))?].concat() {
            let ledger = journal::read_item(&site, id)?;
            steps.extend(ledger.published.get(&id).into_iter().flat_map(published_steps));
            steps.extend(ledger.pending.get(&id).into_iter().flat_map(pending_steps));
        }
        Ok(steps)
    })
    .await?
}

fn published_steps(published: &Published) -> [TraceStep; 2] {
    let detail = format!("message {}", published.message_id);
    let scraped_at_ms = Some(published.scraped_at_ms);
    let end = match &published.refused {
        None => TraceStep { step: TraceStepKind::Queued, at_ms: published.queued_at_ms, detail: detail.clone() },
        Some(reason) => TraceStep {
            step: TraceStepKind::Dead,
            at_ms: scraped_at_ms,
            detail: format!("{detail}: no queue takes it: {reason}"),
        },
    };
    [TraceStep { step: TraceStepKind::Scraped, at_ms: scraped_at_ms, detail }, end]
}

fn pending_steps(publication: &Publication) -> [TraceStep; 2] {
    let detail = format!("message {}", publication.message_id);
    let waiting = format!("{detail}: the queue has not confirmed it");
    [
        TraceStep { step: TraceStepKind::Scraped, at_ms: Some(publication.item.scraped_at_ms), detail },
        TraceStep { step: TraceStepKind::Queued, at_ms: None, detail: waiting },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{
        journal::Journal,
        ledger::{
            Confirmation,
            tests::{id, item, publication},
        },
    };

    #[tokio::test]
    async fn an_item_is_traced_to_the_queue_and_no_further() {
        let state = tempfile::tempdir().unwrap();
        let folder = state.path().join("site");
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(state.path().join("lock"), "").unwrap();
        let (mut journal, mut ledger) = Journal::open(&folder).unwrap();
        let publications = ["sent", "waiting", "large"].map(|key| publication(&mut ledger, item(key, "Title", 7)));
        journal.sending(&publications).await.unwrap();
        let confirmed = Confirmation { id: id("sent"), outcome: Ok(8) };
        let refused = Confirmation { id: id("large"), outcome: Err("too long".into()) };
        journal.sent(&[(&publications[0], confirmed), (&publications[2], refused)]).await.unwrap();
        let steps = async |state, key| steps(state, &id(key).to_string()).await;

        let sent = steps(state.path(), "sent").await.unwrap();
        assert_eq!(
            sent.iter().map(|step| step.step).collect::<Vec<_>>(),
            [TraceStepKind::Scraped, TraceStepKind::Queued]
        );
        assert!(sent[0].at_ms == Some(7) && sent[1].at_ms > Some(7), "{sent:?}");
        let waiting = steps(state.path(), "waiting").await.unwrap();
        assert!(waiting[1].at_ms.is_none() && waiting[1].detail.contains("not confirmed"), "{waiting:?}");
        let large = steps(state.path(), "large").await.unwrap();
        assert!(large[1].step == TraceStepKind::Dead && large[1].detail.contains("too long"), "{large:?}");
        assert_eq!(steps(state.path(), "other").await.unwrap(), []);
    }
}
