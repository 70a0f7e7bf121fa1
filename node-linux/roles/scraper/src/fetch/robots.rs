//! Fetches robots.txt (RFC 9309, 2.3). If the rules cannot be fetched, the site is not visited.

pub(crate) mod gate;
pub(crate) mod rules;

use std::{
    collections::HashSet,
    sync::{Arc, Mutex, PoisonError},
};

use symphony_adapters::unix_time::now_ms;
use url::Url;

use super::{
    client::{AGENT, FetchOutcome, Fetcher, ROBOTS_SIZE_MAX, Resource},
    host_cache::HostCache,
    robots::rules::Rules,
};
use crate::{
    hash::Hash128,
    page::{FetchedPage, Validators},
    progress::statistics::Statistics,
    urls::{normalize, origin},
};

/// Redirects that are followed. The RFC asks for at least five (2.3.1.2).
const REDIRECTS_MAX: usize = 5;

/// The part of a [`HostCache`] that one run uses.
pub(crate) struct SiteRobots {
    hosts: Arc<HostCache>,
    /// A hash of the settings that change the site's requests.
    settings: Hash128,
    used: Mutex<HashSet<Hash128>>,
}

impl SiteRobots {
    pub(super) fn new(hosts: Arc<HostCache>, settings: Hash128) -> Self {
        Self { hosts, settings, used: Mutex::default() }
    }

    /// Returns the key of the rules for `url`, and notes that this run uses them.
    fn use_key(&self, url: &Url) -> Hash128 {
        let key = Hash128::digest(&(self.settings, origin(url)));
        self.used.lock().unwrap_or_else(PoisonError::into_inner).insert(key);
        key
    }

    /// Returns rules from the cache, if they allow `url`, which is the first that a crawl requests on its origin.
    ///
    /// If they refuse it, the caller fetches robots.txt again. So an old copy may allow the first page, but never refuses
    /// it.
    fn kept(&self, url: &Url) -> Option<Arc<Rules>> {
        self.hosts.robots(self.use_key(url), now_ms()).filter(|rules| rules.allow(url))
    }

    /// Removes the rules that this run has used from the cache.
    pub(super) fn forget(&self) {
        self.used.lock().unwrap_or_else(PoisonError::into_inner).drain().for_each(|key| self.hosts.forget_robots(key));
    }
}

/// Fetches the rules for the origin of `url`, and keeps them for later runs. A 4xx status means that there are none.
/// Returns the reason if they cannot be fetched: then nothing may be fetched from the origin in this run.
async fn fetch_and_keep(fetcher: &Fetcher, url: &Url, statistics: &mut Statistics) -> Result<Arc<Rules>, String> {
    let hosts = &fetcher.robots.hosts;
    let key = fetcher.robots.use_key(url);
    let rules = fetch(fetcher, url, statistics).await?.map(Arc::new);
    // A page may depend on a cookie that has come with robots.txt. Then every run must get that cookie.
    match rules.as_ref().filter(|_| fetcher.cookies.is_empty()) {
        Some(rules) => hosts.keep_robots(key, Arc::clone(rules), now_ms()),
        None => hosts.forget_robots(key),
    }
    Ok(rules.unwrap_or_default())
}

/// Returns none if the site refuses to tell its rules, which may be a passing fault.
async fn fetch(fetcher: &Fetcher, url: &Url, statistics: &mut Statistics) -> Result<Option<Rules>, String> {
    let mut at = normalize(url, "/robots.txt").ok_or("the host's name is too long")?;
    for _ in 0..=REDIRECTS_MAX {
        let reply = fetcher.get(&at, &Validators::default(), Resource::Robots).await;
        statistics.retries += u64::from(reply.retries);
        statistics.bytes += reply.bytes;
        match reply.outcome {
            FetchOutcome::Page(page) => return Ok(Some(read(&at, &page))),
            FetchOutcome::Refused(status) => return Ok(matches!(status.as_u16(), 404 | 410).then(Rules::default)),
            FetchOutcome::Redirect(redirect) => at = redirect.to,
            FetchOutcome::NotModified => return Err("304 to an unconditional request".to_owned()),
            FetchOutcome::Failed(reason) => return Err(reason),
            FetchOutcome::Paused(paused) => return Err(paused.to_string()),
        }
    }
    Err(format!("too many redirects: more than {REDIRECTS_MAX}"))
}

fn read(url: &Url, page: &FetchedPage) -> Rules {
    if !page.cut {
        return Rules::parse(&page.body, AGENT);
    }
    tracing::warn!(%url, SIZE_MAX = ROBOTS_SIZE_MAX, "robots.txt is too long: only its beginning is read");
    // Drop the last, incomplete line: half of an Allow line could allow more than the whole.
    let end = page.body.iter().rposition(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or_default();
    Rules::parse(page.body.get(..end).unwrap_or_default(), AGENT)
}
