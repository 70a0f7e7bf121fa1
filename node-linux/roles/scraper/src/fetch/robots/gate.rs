//! Decides whether robots.txt allows a request. A crawl fetches the rules of each origin at most once.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use url::Url;

use super::rules::Rules;
use crate::{
    fetch::{client::Fetcher, robots},
    progress::statistics::Statistics,
    urls::origin,
};

/// Most bytes of rules. Above that, all are forgotten, and fetched again when needed.
const RULES_SIZE_MAX: usize = 8 * 1024 * 1024;

/// The rules that one crawl obeys.
#[derive(Default)]
pub(crate) struct RobotsGate {
    /// The rules by origin, or why they could not be fetched.
    rules: HashMap<String, Result<Arc<Rules>, String>>,
    /// The origins whose rules were fetched before this crawl.
    from_cache: HashSet<String>,
}

impl RobotsGate {
    /// Returns why the URL may not be fetched, if that is so. Cancel safe.
    pub(crate) async fn check(
        &mut self,
        fetcher: &Fetcher,
        url: &Url,
        statistics: &mut Statistics,
    ) -> Result<(), String> {
        let origin = origin(url);
        if !self.rules.contains_key(&origin) {
            if let Some(rules) = fetcher.robots.kept(url) {
                self.insert(fetcher, origin.clone(), Ok(rules));
                self.from_cache.insert(origin.clone());
            } else {
                self.fetch(fetcher, url, statistics).await;
            }
        }

        match self.rules.get(&origin) {
            Some(Ok(rules)) if rules.allow(url) => Ok(()),
            Some(Err(reason)) => Err(format!("robots.txt cannot be fetched: {reason}")),
            _ => Err("robots.txt does not allow it".to_owned()),
        }
    }

    /// Fetches the rules for a URL that was checked, if they have come from the cache. Cancel safe.
    pub(crate) async fn renew(&mut self, fetcher: &Fetcher, url: &Url, statistics: &mut Statistics) {
        if self.from_cache.contains(&origin(url)) {
            self.fetch(fetcher, url, statistics).await;
        }
    }

    /// Returns whether the rules for a URL that was checked could not be fetched.
    pub(crate) fn has_failed(&self, url: &Url) -> bool {
        self.rules.get(&origin(url)).is_some_and(Result::is_err)
    }

    /// Returns the sitemaps that robots.txt names for the origin of a URL that was checked.
    pub(crate) fn sitemaps(&self, url: &Url) -> &[String] {
        self.rules.get(&origin(url)).and_then(|rules| rules.as_ref().ok()).map_or(&[], |rules| &rules.sitemaps)
    }

    async fn fetch(&mut self, fetcher: &Fetcher, url: &Url, statistics: &mut Statistics) {
        let origin = origin(url);
        let rules = robots::fetch_and_keep(fetcher, url, statistics).await;
        if let Err(reason) = &rules {
            tracing::warn!(
                origin,
                reason,
                "robots.txt cannot be fetched: nothing is fetched from its site in this run"
            );
            statistics.errors += 1;
            statistics.complete = false;
        }
        self.from_cache.remove(&origin);
        self.insert(fetcher, origin, rules);
    }

    fn insert(&mut self, fetcher: &Fetcher, origin: String, rules: Result<Arc<Rules>, String>) {
        if let Ok(rules) = &rules {
            fetcher.pace.raise_delay(rules.crawl_delay.unwrap_or_default());
        }
        if self.rules.values().flatten().map(|rules| rules.size()).sum::<usize>() > RULES_SIZE_MAX {
            self.rules.clear();
        }
        self.rules.insert(origin, rules);
    }
}
