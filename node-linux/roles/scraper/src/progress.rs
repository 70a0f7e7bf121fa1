//! Progress of the scraper, for terminals, tests and metrics.

pub(crate) mod findings;
pub mod stages;
pub(crate) mod statistics;
pub mod terminal;

use std::{collections::BTreeMap, sync::Arc};

use tokio::sync::watch;

use crate::ScrapeError;

/// Progress of the scraper.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Completed runs over all sites.
    pub runs_finished: u64,
    /// Sites that are being scraped, by name.
    pub current: BTreeMap<String, SiteProgress>,
    /// Sums over all sites since the start.
    pub totals: Totals,
    /// Errors of the last runs, by site, if the site caused them.
    pub site_errors: BTreeMap<String, String>,
    /// Errors of the last runs, by site, if the state folder caused them.
    pub state_errors: BTreeMap<String, String>,
    /// Error of the last attempt to publish, if it failed.
    pub publish_error: Option<String>,
    /// Error of the last attempt to upload the waiting files, if it failed.
    pub upload_error: Option<String>,
}

impl Progress {
    /// Drops the errors of a site's last run.
    pub(crate) fn forget(&mut self, site: &str) {
        self.site_errors.remove(site);
        self.state_errors.remove(site);
    }
}

/// Progress of the run over one site.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SiteProgress {
    /// Pages visited.
    pub pages_visited: u64,
    /// Known pages that are not visited yet.
    pub pages_waiting: u64,
    /// Distinct items found.
    pub items_seen: u64,
    /// Items that the broker has confirmed.
    pub items_published: u64,
    /// Items that wait for the broker.
    pub items_waiting: u64,
}

/// Sums over all sites since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Pages with a body.
    pub pages_fetched: u64,
    /// Unchanged pages, by a 304 or by their time in the sitemap.
    pub pages_unchanged: u64,
    /// Items found; each counts once in a run.
    pub items_seen: u64,
    /// Items that the broker has confirmed.
    pub items_published: u64,
    /// Items that no queue accepts.
    pub items_refused: u64,
    /// Failed attempts to publish.
    pub publish_failures: u64,
    /// Files uploaded.
    pub files_uploaded: u64,
    /// Failed attempts to upload.
    pub upload_failures: u64,
    /// Pages that could not be read.
    pub errors: u64,
    /// Repeated requests.
    pub retries: u64,
}

/// Counters of one site.
#[derive(Clone)]
pub(crate) struct Meter {
    site: String,
    /// The value of the label `site`.
    label: String,
    progress: Arc<watch::Sender<Progress>>,
}

impl Meter {
    pub(crate) fn new(site: &str, label: &str, progress: Arc<watch::Sender<Progress>>) -> Self {
        Self { site: site.to_owned(), label: label.to_owned(), progress }
    }

    pub(crate) fn started(&self) {
        self.progress.send_modify(|progress| {
            progress.current.insert(self.site.clone(), SiteProgress::default());
        });
    }

    /// Ends a run, which may have failed or have found that the site is `broken`.
    pub(crate) fn finished(&self, error: Option<&ScrapeError>, broken: Option<&str>) {
        self.progress.send_modify(|progress| {
            progress.current.remove(&self.site);
            progress.forget(&self.site);
            if let Some(broken) = broken {
                progress.site_errors.insert(self.site.clone(), format!("site {:?}: {broken}", self.site));
            }
            if let Some(error) = error {
                let is_local = matches!(error, ScrapeError::State { .. });
                let errors = if is_local { &mut progress.state_errors } else { &mut progress.site_errors };
                errors.insert(self.site.clone(), error.to_string());
            }
        });
    }

    /// Counts a visited page, with `waiting` pages left.
    pub(crate) fn visited(&self, page: Visited, retries: u32, waiting: usize) {
        let outcome = match page {
            Visited::Fetched => "fetched",
            Visited::Unchanged => "unchanged",
            Visited::Failed => "failed",
            Visited::Other => "other",
        };
        metrics::counter!("symphony_scraper_pages_total", "site" => self.label.clone(), "outcome" => outcome)
            .increment(1);
        self.modify(|totals, site| {
            site.pages_visited += 1;
            site.pages_waiting = u64::try_from(waiting).unwrap_or(u64::MAX);
            totals.retries += u64::from(retries);
            match page {
                Visited::Fetched => totals.pages_fetched += 1,
                Visited::Unchanged => totals.pages_unchanged += 1,
                Visited::Failed => totals.errors += 1,
                Visited::Other => {}
            }
        });
    }

    pub(crate) fn seen(&self) {
        metrics::counter!("symphony_scraper_items_seen_total", "site" => self.label.clone()).increment(1);
        self.modify(|totals, site| {
            totals.items_seen += 1;
            site.items_seen += 1;
        });
    }

    /// Counts items that must be published.
    pub(crate) fn waiting(&self, items: usize) {
        self.modify(|_, site| site.items_waiting += items as u64);
    }

    /// Counts an item that the broker has confirmed, as a message or as a dead letter.
    pub(crate) fn confirmed(&self) {
        self.modify(|_, site| site.items_waiting = site.items_waiting.saturating_sub(1));
        self.progress.send_if_modified(|progress| progress.publish_error.take().is_some());
    }

    pub(crate) fn published(&self) {
        metrics::counter!("symphony_scraper_items_published_total", "site" => self.label.clone()).increment(1);
        self.modify(|totals, site| {
            totals.items_published += 1;
            site.items_published += 1;
        });
    }

    pub(crate) fn refused(&self) {
        metrics::counter!("symphony_scraper_items_refused_total", "site" => self.label.clone()).increment(1);
        self.modify(|totals, _| totals.items_refused += 1);
    }

    pub(crate) fn publish_failed(&self, reason: &str) {
        metrics::counter!("symphony_scraper_publish_failures_total", "site" => self.label.clone()).increment(1);
        self.modify(|totals, _| totals.publish_failures += 1);
        self.progress.send_modify(|progress| progress.publish_error = Some(reason.to_owned()));
    }

    fn modify(&self, change: impl FnOnce(&mut Totals, &mut SiteProgress)) {
        self.progress.send_modify(|progress| {
            let site = progress.current.entry(self.site.clone()).or_default();
            change(&mut progress.totals, site);
        });
    }
}

/// Outcome of a visit, for the counters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visited {
    Fetched,
    Unchanged,
    Failed,
    /// A redirect, a missing page, or not HTML.
    Other,
}
