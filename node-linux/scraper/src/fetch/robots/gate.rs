//! Decides whether robots.txt allows a request. The rules of each origin stay the same during a crawl.

use std::{collections::HashMap, sync::Arc};

use url::Url;

use super::rules::Rules;
use crate::{
    fetch::{client::Fetcher, robots},
    progress::statistics::Statistics,
    urls::origin,
};

/// Most bytes of rules. Above that, all are forgotten, and fetched again when needed.
const RULES_SIZE_MAX: usize = 8 * 1024 * 1024;

/// The rules by origin, or why they could not be fetched.
#[derive(Default)]
pub(crate) struct RobotsGate(HashMap<String, Result<Arc<Rules>, String>>);

impl RobotsGate {
    /// Returns why the URL may not be fetched, if that is so. Cancel safe.
    pub(crate) async fn check(
        &mut self,
        fetcher: &Fetcher,
        url: &Url,
        statistics: &mut Statistics,
    ) -> Result<(), String> {
        let origin = origin(url);
        if !self.0.contains_key(&origin) {
            let rules = robots::get(fetcher, url, statistics).await;
            match &rules {
                Ok(rules) => fetcher.pace.raise_delay(rules.crawl_delay.unwrap_or_default()),
                Err(reason) => {
                    tracing::warn!(
                        origin,
                        reason,
                        "robots.txt cannot be fetched: nothing is fetched from its site in this run"
                    );
                    statistics.errors += 1;
                    statistics.complete = false;
                }
            }
            if self.0.values().flatten().map(|rules| rules.size()).sum::<usize>() > RULES_SIZE_MAX {
                self.0.clear();
            }
            self.0.insert(origin.clone(), rules);
        }

        match self.0.get(&origin) {
            Some(Ok(rules)) if rules.allow(url) => Ok(()),
            Some(Err(reason)) => Err(format!("robots.txt cannot be fetched: {reason}")),
            _ => Err("robots.txt does not allow it".to_owned()),
        }
    }

    /// Returns whether the rules for a URL that was checked could not be fetched.
    pub(crate) fn has_failed(&self, url: &Url) -> bool {
        self.0.get(&origin(url)).is_some_and(Result::is_err)
    }

    /// Returns the sitemaps that robots.txt names for the origin of a URL that was checked.
    pub(crate) fn sitemaps(&self, url: &Url) -> &[String] {
        self.0.get(&origin(url)).and_then(|rules| rules.as_ref().ok()).map_or(&[], |rules| &rules.sitemaps)
    }
}
