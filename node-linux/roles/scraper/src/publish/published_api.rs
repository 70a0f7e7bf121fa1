//! `/v1/published`: tells a manager what the queue has confirmed, and publishes again what the database lacks.
//!
//! The scraper has no API token. A stranger can make it repeat messages, which changes nothing, and only while the
//! queue is short.

use std::{
    collections::{BTreeMap, HashSet},
    fmt::Display,
    sync::Arc,
    time::Duration,
};

use axum::{
    Json, Router,
    extract::{Path, Query, State},
    routing::get,
};
use serde::Deserialize;
use symphony_adapters::{broker::Broker, http::Problem, task};
use symphony_config::Site;
use symphony_model::{
    api::{
        Changed,
        published::{PAGE_LEN_MAX, PATH, PublishAgain, PublishedMessage, PublishedPage, PublishedSite, PublishedSites},
    },
    definition::file_name,
};
use symphony_service::format::request::JsonBody;
use tokio::sync::Mutex;

use super::republish::{self, SiteFolder};
use crate::{
    hash::Hash128,
    state::{
        folder::Ids,
        journal::{self, Confirmed},
    },
};

/// Messages in the queue above which nothing is published again.
const QUEUE_LEN_MAX: u64 = 10_000;

/// `Retry-After` if the journal or the broker cannot be used.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Returns the routes for the sites below `state`.
pub(crate) fn routes(state: &std::path::Path, sites: &[Site], broker: Arc<dyn Broker>) -> Router {
    let folders = SiteFolder::all(state, sites, &Ids::read(state)).into_iter();
    let folders = folders.filter_map(|site| Some((file_name(&site.name)?, site))).collect();
    let sites = Sites { folders, broker, reading: Arc::default() };
    Router::new()
        .route(PATH, get(list))
        .route(&format!("{PATH}/{{site}}"), get(page).post(publish_again))
        .with_state(Arc::new(sites))
}

struct Sites {
    folders: BTreeMap<String, SiteFolder>,
    broker: Arc<dyn Broker>,
    /// Allows one reader of a journal at a time, which bounds the memory.
    reading: Arc<Mutex<()>>,
}

impl Sites {
    fn folder(&self, site: &str) -> Result<&SiteFolder, Problem> {
        self.folders.get(site).ok_or_else(|| Problem::not_found(format!("there is no site {site:?}")))
    }

    async fn read(&self, site: &str, wanted: impl Fn(Hash128) -> bool + Send + 'static) -> Result<Confirmed, Problem> {
        let folder = self.folder(site)?.path.clone();
        let permit = Arc::clone(&self.reading).lock_owned().await;
        let read = move || {
            let _permit = permit;
            journal::read_confirmed(&folder, &wanted, PAGE_LEN_MAX)
        };
        task::blocking(read).await.flatten().map_err(unavailable)
    }
}

#[derive(Deserialize)]
struct PageQuery {
    after: Option<Hash128>,
}

async fn list(State(sites): State<Arc<Sites>>) -> Result<Json<PublishedSites>, Problem> {
    let read_versions = move || {
        let folders = sites.folders.iter();
        folders
            .map(|(site, folder)| PublishedSite { site: site.clone(), version: journal::version(&folder.path) })
            .collect()
    };
    let sites = task::blocking(read_versions).await.map_err(unavailable)?;
    Ok(Json(PublishedSites { sites }))
}

async fn page(
    State(sites): State<Arc<Sites>>,
    Path(site): Path<String>,
    Query(PageQuery { after }): Query<PageQuery>,
) -> Result<Json<PublishedPage>, Problem> {
    // `None` is less than every id, so a request without `after` begins at the first item.
    let Confirmed { items, next } = sites.read(&site, move |id| Some(id) > after).await?;
    let messages = items.into_iter().map(|(id, published)| PublishedMessage {
        item: id.to_string(),
        message_id: published.message_id.to_string(),
        scraped_at_ms: published.scraped_at_ms,
    });
    Ok(Json(PublishedPage { messages: messages.collect(), next: next.map(|id| id.to_string()) }))
}

async fn publish_again(
    State(sites): State<Arc<Sites>>,
    Path(site): Path<String>,
    JsonBody(PublishAgain { items }): JsonBody<PublishAgain>,
) -> Result<Json<Changed>, Problem> {
    let folder = sites.folder(&site)?;
    if items.len() > PAGE_LEN_MAX {
        return Err(Problem::unprocessable(format!("at most {PAGE_LEN_MAX} items are taken in one request")));
    }
    // An account that may only publish cannot read the length of the queue. So an error here does not refuse the request.
    if sites.broker.depth().await.is_ok_and(|depth| depth.ready > QUEUE_LEN_MAX) {
        return Err(unavailable("the queue is too long to publish items again"));
    }
    let wanted: HashSet<Hash128> = items.iter().filter_map(|id| id.parse().ok()).collect();
    let confirmed = sites.read(&site, move |id| wanted.contains(&id)).await?;
    let changed = republish::publish(&*sites.broker, folder, &confirmed.items).await.map_err(unavailable)?;
    tracing::warn!(site = folder.name, items = changed, "published items again that the database lacks");
    Ok(Json(Changed { changed }))
}

fn unavailable(reason: impl Display) -> Problem {
    Problem::unavailable(reason.to_string(), RETRY_AFTER)
}
