//! Sends the requests of a page's scripts, as far as robots.txt and the site's client allow them.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use reqwest::{Method, StatusCode};
use tokio::sync::{Semaphore, SemaphorePermit};
use url::Url;

use crate::{
    fetch::{
        client::{
            Fetcher,
            script_request::{ScriptRequest, ScriptResponse},
        },
        robots::gate::RobotsGate,
    },
    progress::statistics::Statistics,
    urls::{is_same_site, is_within, origin},
};

/// Most other origins that the pages of a run may ask.
const ORIGINS_MAX: usize = 200;

/// Most requests of a page at once.
const CONCURRENCY_MAX: usize = 4;

/// Bytes of the scripts that runs keep for their next pages, over all sites.
static SCRIPTS: Semaphore = Semaphore::const_new(16 * 1024 * 1024);

/// Sends the requests of one run.
pub(super) struct Relay {
    pub(super) fetcher: Arc<Fetcher>,
    /// Other origins have a pace of their own, so that their pauses do not end the run.
    others: Mutex<HashMap<String, Arc<Fetcher>>>,
    gate: tokio::sync::Mutex<RobotsGate>,
    permits: Semaphore,
    scripts: Mutex<HashMap<Url, (Arc<ScriptResponse>, SemaphorePermit<'static>)>>,
}

/// Why a request has no response.
pub(super) struct RelayError {
    /// The origin and the reason.
    pub(super) reason: String,
    /// Whether the site itself has failed, so that the page may lack items that it has.
    pub(super) fails_page: bool,
}

impl Relay {
    pub(super) fn new(fetcher: Arc<Fetcher>, concurrency: usize) -> Self {
        let permits = Semaphore::new(concurrency.clamp(1, CONCURRENCY_MAX));
        Self {
            fetcher,
            others: Mutex::default(),
            gate: tokio::sync::Mutex::default(),
            permits,
            scripts: Mutex::default(),
        }
    }

    /// Answers a request of the page at `page`. The run keeps a response that `is_reusable`, such as a script.
    pub(super) async fn send(
        &self,
        page: &Url,
        script_request: ScriptRequest,
        is_reusable: bool,
    ) -> Result<Arc<ScriptResponse>, RelayError> {
        let url = &script_request.url;
        let is_kept = is_reusable && script_request.method == Method::GET;
        let scripts = || self.scripts.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((response, _)) = scripts().get(url).filter(|_| is_kept) {
            return Ok(Arc::clone(response));
        }

        let failure = |reason: &str, has_failed: bool| RelayError {
            reason: format!("{}: {reason}", origin(url)),
            fails_page: has_failed && is_within(page, url),
        };
        let too_many = || failure(&format!("the site asks more than {ORIGINS_MAX} hosts"), false);
        let fetcher = self.fetcher_for(page, url).ok_or_else(too_many)?;
        let _permit = self.permits.acquire().await;
        let mut gate = self.gate.lock().await;
        if let Err(reason) = gate.check(&fetcher, url, &mut Statistics::default()).await {
            return Err(failure(&reason, gate.has_failed(url)));
        }

        drop(gate);
        let response =
            Arc::new(fetcher.send_for_script(&script_request).await.map_err(|reason| failure(&reason, true))?);
        if is_kept
            && response.status == StatusCode::OK
            && let Ok(reservation) =
                SCRIPTS.try_acquire_many(u32::try_from(url.as_str().len() + response.size()).unwrap_or(u32::MAX))
        {
            scripts().insert(url.clone(), (Arc::clone(&response), reservation));
        }
        Ok(response)
    }

    fn fetcher_for(&self, page: &Url, url: &Url) -> Option<Arc<Fetcher>> {
        if is_same_site(page, url) || self.fetcher.starts_at(url) {
            return Some(Arc::clone(&self.fetcher));
        }
        let mut others = self.others.lock().unwrap_or_else(PoisonError::into_inner);
        let has_capacity = others.len() < ORIGINS_MAX || others.contains_key(&origin(url));
        has_capacity
            .then(|| Arc::clone(others.entry(origin(url)).or_insert_with(|| Arc::new(self.fetcher.with_own_pace()))))
    }
}
