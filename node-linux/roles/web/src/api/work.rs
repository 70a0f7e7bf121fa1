//! `POST /v1/work`: scrapers ask for their next runs, and for the stored items that a run is compared with.

use std::collections::HashMap;

use axum::{Json, extract::State, handler::Handler as _};
use symphony_adapters::http::{BodyLimit, Problem};
use symphony_faults::replicas::ReplicaRole;
use symphony_model::{
    item::Item,
    records::Token,
    work::{BODY_SIZE_MAX, BaselineCursor, IDS_MAX, KnownSite, SiteRef, WorkAnswer, WorkRequest},
};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use symphony_store::{DatabaseError, Store};

use super::{
    authority::{self, Authorized},
    failure,
};
use crate::{WebState, definitions::Defined};

/// Number of items that one query reads. Each item may have 256 KiB.
const ITEMS_AT_ONCE: usize = 100;

pub(crate) fn routes() -> Routes<WebState> {
    let summary = "Ask for runs and their baselines, as a scraper does through its manager";

    Routes::new().route(
        authority::needs_term(Operation::change::<WorkAnswer>(HttpMethod::Post, "/v1/work", summary))
            .takes::<WorkRequest>(),
        handle.layer(BodyLimit(BODY_SIZE_MAX).layer()),
    )
}

/// Answers a request.
async fn handle(
    State(web): State<WebState>,
    Authorized(fence, JsonBody(request)): Authorized<JsonBody<WorkRequest>>,
) -> Result<Json<WorkAnswer>, Problem> {
    if let WorkRequest::Items { ids, .. } | WorkRequest::Retire { ids, .. } = &request
        && ids.len() > IDS_MAX
    {
        return Err(Problem::unprocessable(format!("{} ids in one request: up to {IDS_MAX} are taken", ids.len())));
    }
    let response = Box::pin(respond(&web, &fence, request)).await;
    if matches!(response, Err(DatabaseError::Unavailable(_))) {
        // The database may come back from a backup, which the schedule in memory would not fit. So it is read again.
        web.scheduler.forget().await;
    }
    response.map(Json).map_err(|error| failure::write_failed(&web, &fence, &error))
}

async fn respond(web: &WebState, fence: &Token, request: WorkRequest) -> Result<WorkAnswer, DatabaseError> {
    let database = &web.database;
    let definitions = &web.definitions;
    let current = async |site| definitions.current().await.map(|defined| with_present_name(&defined, site));

    Ok(match request {
        WorkRequest::Declare { source, process, is_start } => {
            if !web.scheduler.declare(fence, &source, process, is_start).await? {
                return Ok(WorkAnswer::Duplicate);
            }
            web.replicas.hear(fence, ReplicaRole::Scraper, &source.id, Some(&source.label));
            let names: Vec<_> = source.entries.into_iter().map(|entry| entry.name).collect();
            known_sites(&*definitions.current().await?, names)
        }
        WorkRequest::Identify { names } => known_sites(&*definitions.current().await?, names),
        WorkRequest::Poll(poll) => {
            if poll.is_leaving {
                web.replicas.hear_goodbye(database, fence, ReplicaRole::Scraper, &poll.scraper).await;
            } else {
                web.replicas.hear(fence, ReplicaRole::Scraper, &poll.scraper, None);
            }
            web.scheduler.poll(fence, &poll, &web.alerting).await?.map_or(WorkAnswer::Undeclared, WorkAnswer::Orders)
        }
        WorkRequest::Baseline { site, started_at_ms, after } => {
            let defined = definitions.current().await?;
            if defined.site(&site.id).is_some_and(|it| it.is_busy) {
                return Ok(WorkAnswer::Waiting);
            }
            baseline(database, &with_present_name(&defined, site), started_at_ms, after).await?
        }
        WorkRequest::Items { site, ids } => {
            WorkAnswer::Items(stored_items(database, &current(site).await?.name, ids).await?)
        }
        WorkRequest::Notes { site } => WorkAnswer::Notes(database.site_notes(&site.id).await?),
        WorkRequest::KeepNotes { site, hash, notes } => {
            database.keep_site_notes(fence, &site.id, &hash, &notes).await?;
            WorkAnswer::Done
        }
        WorkRequest::KeepPicture { site, source, picture } => {
            web.application.keep_picture(web, fence, &current(site).await?.name, &source, picture.as_deref()).await?;
            WorkAnswer::Done
        }
        WorkRequest::Retire { site, ids, at_ms } => {
            database.retire_items(fence, &current(site).await?.name, &ids, at_ms).await?;
            WorkAnswer::Done
        }
    })
}

/// Returns a site with its present name. So a scraper whose file has a former name finds the items all the same.
fn with_present_name(defined: &Defined, site: SiteRef) -> SiteRef {
    SiteRef { name: defined.site(&site.id).map_or(site.name, |it| it.name.clone()), ..site }
}

/// Returns a page of a run's baseline: the stored items that the scraper compares its findings with.
///
/// The first page is given only when the start of the run has passed the queue and is stored. Until then the answer is
/// `Waiting`, or `StartAfter` if the start is too early to count as the latest run.
async fn baseline(
    database: &Store,
    site: &SiteRef,
    started_at_ms: i64,
    after: Option<BaselineCursor>,
) -> Result<WorkAnswer, DatabaseError> {
    if after.is_none() {
        let runs = database.site_runs(&site.name).await?.unwrap_or_default();
        if runs.started_at_ms != started_at_ms {
            let later = runs.refuses_up_to(database.now_ms().await?);
            return Ok(if started_at_ms <= later { WorkAnswer::StartAfter(later) } else { WorkAnswer::Waiting });
        }
    }
    database.baseline(site, after).await.map(WorkAnswer::Baseline)
}

/// Returns the sites with these names, which may be former ones.
fn known_sites(defined: &Defined, names: Vec<String>) -> WorkAnswer {
    let by_name: HashMap<_, _> = defined.sites().map(|site| (site.name.as_str(), site)).collect();
    let known = |name: String| {
        let site = by_name.get(defined.present_name(&name))?;
        Some(KnownSite { site: SiteRef { id: site.id.clone(), name }, is_paused: site.is_paused })
    };
    WorkAnswer::Sites(names.into_iter().filter_map(known).collect())
}

/// Returns the items of a site with these ids, in the order of the ids, as far as they fit into one response.
async fn stored_items(database: &Store, site: &str, mut ids: Vec<String>) -> Result<Vec<Item>, DatabaseError> {
    let mut items = Vec::new();
    let mut size = 0;
    ids.sort_unstable();
    for ids in ids.chunks(ITEMS_AT_ONCE) {
        for item in database.items_with_ids(ids).await?.into_iter().filter(|item| item.site == site) {
            size += item.to_message().map_or(0, |message| message.len());
            if size > BODY_SIZE_MAX / 4 && !items.is_empty() {
                return Ok(items);
            }
            items.push(item);
        }
    }
    Ok(items)
}
