//! Renders pages in Chromium, through its DevTools protocol.
//!
//! The browser has no network of its own. `tab` catches each request of a page, and `relay` sends it through the site's
//! HTTP client, under the same rules as any other. What cannot be caught, such as a WebSocket, goes to a proxy that
//! does not exist. Each page has a `process` of its own, or a context of its own in the browser at a `devtools` URL.
//!
//! A page is read when its requests have ended, and the timers of its first five seconds have fired. Images, fonts and
//! frames are not loaded. A request of a script that fails has these effects:
//!
//! | request | effect |
//! |---|---|
//! | to the shop: no response, 408, 429 or 5xx | the page fails |
//! | to the shop: another error, such as 403 | the prices are in doubt, and the run warns |
//! | to the shop, but not sent: a `PUT`, or one that robots.txt excludes | the same |
//! | refused, but about the visitor, such as `/cart.js` | none: see `side_requests` |
//! | to another host: no response | the run warns |
//!
//! Each page gets an empty profile. The installed browser opens no port, and does not get the scraper's environment.

mod devtools;
mod integrity;
mod process;
mod relay;
mod side_requests;
mod tab;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use thiserror::Error;
use tokio::{
    sync::{Mutex, MutexGuard, Semaphore, SemaphorePermit},
    time::{sleep, timeout},
};
use url::Url;

use self::{devtools::DevTools, process::Process, relay::Relay};
use super::client::Fetcher;
use crate::page::FetchedPage;

/// Pages that are rendered at once, over all sites. A site renders one page at a time, so that it cannot hold up the others.
const TABS_MAX: usize = 4;

/// Longest time for a page, with its requests and their pace.
const RENDER_TIME_MAX: Duration = Duration::from_secs(300);

/// Longest time that the browser itself takes for a page.
const BROWSER_TIME_MAX: Duration = Duration::from_secs(30);

/// A proxy whose name never resolves (RFC 6761, 6.4).
const NO_PROXY: &str = "http://proxy.invalid.:1";

/// Removes the exception that Chromium makes for loopback and link-local addresses.
const NO_BYPASS: &str = "<-loopback>";

static TABS: Semaphore = Semaphore::const_new(TABS_MAX);

/// The browser of one run.
pub(crate) struct Browser {
    /// The setting `scraper.browser`.
    program_or_url: Option<String>,
    relay: Arc<Relay>,
    site_lock: Mutex<()>,
}

/// The right to render one page.
pub(crate) struct TabPermit<'a> {
    browser: &'a Browser,
    _site_guard: MutexGuard<'a, ()>,
    _tab: Option<SemaphorePermit<'static>>,
}

/// A page after its scripts have run.
pub(crate) struct Rendered {
    pub(crate) page: FetchedPage,
    /// Sentences about the requests that were not answered.
    pub(crate) warnings: BTreeSet<String>,
    /// Whether an unanswered request went to the shop itself, so that a script may have left a wrong price in place.
    pub(crate) lacks_own_response: bool,
    /// Bytes of the responses.
    pub(crate) bytes: u64,
}

/// Why a page is not rendered.
#[derive(Debug, Error)]
pub(crate) enum RenderError {
    #[error(
        "the site has `browser = true`, but {0}: install Chromium (apt install chromium), or set scraper.browser to its \
         program or its DevTools address"
    )]
    Missing(String),
    #[error(
        "no browser answers at {0}: start Chromium with --remote-debugging-port, or with \
         `docker compose --profile browser up --detach`"
    )]
    Unreachable(String),
    #[error("the browser has failed: {0}")]
    Failed(String),
    #[error("the page takes more than {0} {1} in the browser")]
    Limit(u64, &'static str),
    #[error("a request of the page has failed: {0}")]
    Request(String),
    #[error("a script reloads the page or sends a form, as a challenge for robots does")]
    Reloads,
    /// A redirect by a script.
    #[error("a script leads to {0}")]
    Leaves(Url),
}

impl Browser {
    pub(crate) fn new(program_or_url: Option<&str>, fetcher: &Arc<Fetcher>, concurrency: usize) -> Self {
        let relay = Arc::new(Relay::new(Arc::clone(fetcher), concurrency));
        Self { program_or_url: program_or_url.map(str::to_owned), relay, site_lock: Mutex::new(()) }
    }

    /// Waits for a tab. That comes before the request for the page, so that no body waits in memory.
    pub(crate) async fn reserve_tab(&self) -> TabPermit<'_> {
        let site_guard = self.site_lock.lock().await;
        let pace = &self.relay.fetcher.pace;
        if pace.check().is_ok() {
            sleep(pace.delay_left()).await;
        }
        TabPermit { browser: self, _site_guard: site_guard, _tab: TABS.acquire().await.ok() }
    }
}

impl TabPermit<'_> {
    /// Runs the scripts of a page that was fetched from `url`.
    pub(crate) async fn render(self, url: &Url, mut page: FetchedPage) -> Result<Rendered, RenderError> {
        // The number of tabs bounds these bodies. A browser that hangs must not keep memory from other sites.
        page.reservation.shrink(0);
        let Browser { program_or_url, relay, .. } = self.browser;
        let rendering = async {
            if let Some(endpoint) = program_or_url.as_ref().filter(|program_or_url| program_or_url.contains("://")) {
                return tab::render(DevTools::connect(endpoint).await?, relay, url, page).await;
            }
            let (process, devtools) = Process::start(program_or_url.as_deref())?;
            tokio::select! {
                rendered = tab::render(devtools, relay, url, page) => rendered.map_err(|error| process.explain(error)),
                error = process.memory_exceeded() => Err(error),
            }
        };
        let too_long = |_| RenderError::Limit(RENDER_TIME_MAX.as_secs(), "s with its requests");
        let mut rendered = timeout(RENDER_TIME_MAX, rendering).await.map_err(too_long)??;
        rendered.page.reservation.grow(rendered.page.body.len()).await;
        Ok(rendered)
    }
}

impl RenderError {
    fn failed(reason: impl ToString) -> Self {
        Self::Failed(reason.to_string())
    }

    fn too_slow() -> Self {
        Self::Limit(BROWSER_TIME_MAX.as_secs(), "s")
    }
}
