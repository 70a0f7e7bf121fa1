//! The figures of a run.

use std::collections::BTreeSet;

use serde::Serialize;
use symphony_model::run::RunResult;

/// Statistics of one run over one site.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Statistics {
    /// Whether every page was visited, and every known item was either seen or is gone.
    pub(crate) complete: bool,
    pub(crate) duration_ms: u64,
    /// Pages with a body.
    pub(crate) pages_fetched: u64,
    /// Unchanged pages, by a 304 or by their time in the sitemap.
    pub(crate) pages_unchanged: u64,
    /// Missing pages (404 and 410).
    pub(crate) pages_missing: u64,
    /// Documents other than HTML.
    pub(crate) pages_skipped: u64,
    /// Pages that robots.txt excludes.
    pub(crate) pages_disallowed: u64,
    /// Pages that were not visited because of a limit.
    pub(crate) pages_left_out: u64,
    /// Limits that were reached: settings of the site, `page_size` for a page with too much content, or
    /// `retry_after` for a long pause.
    pub(crate) limits_reached: BTreeSet<&'static str>,
    /// Pages and robots.txt files that could not be fetched.
    pub(crate) errors: u64,
    pub(crate) retries: u64,
    /// Bytes of the bodies, after decompression.
    pub(crate) bytes: u64,
    pub(crate) items_seen: u64,
    pub(crate) items_new: u64,
    pub(crate) items_changed: u64,
    pub(crate) items_unchanged: u64,
    /// Items that an earlier run saw and this complete run did not.
    pub(crate) items_gone: u64,
    /// Items that are dead letters, because no queue accepts them.
    pub(crate) items_refused: u64,
    /// Items without their key or a required field.
    pub(crate) items_incomplete: u64,
    /// Items that were found on several pages.
    pub(crate) items_repeated: u64,
    /// The repeated items that have other values than the first item with their key.
    pub(crate) items_conflicting: u64,
    /// Known items that were not read, and do not count as gone.
    pub(crate) items_unconfirmed: u64,
    /// Links that were not followed because they leave the site.
    pub(crate) links_off_site: u64,
}

impl Statistics {
    /// Returns the figures that the leader keeps.
    pub(crate) fn result(&self) -> RunResult {
        let Self { complete, items_seen, items_new, items_changed, items_gone, errors, .. } = *self;
        RunResult { complete, items_seen, items_new, items_changed, items_gone, errors, ..RunResult::default() }
    }

    pub(crate) fn log(&self, site: &str) {
        tracing::info!(
            target: "symphony_scraper::run",
            site,
            complete = self.complete,
            pages_fetched = self.pages_fetched,
            pages_unchanged = self.pages_unchanged,
            pages_missing = self.pages_missing,
            pages_skipped = self.pages_skipped,
            pages_disallowed = self.pages_disallowed,
            items_seen = self.items_seen,
            items_new = self.items_new,
            items_changed = self.items_changed,
            items_gone = self.items_gone,
            items_refused = self.items_refused,
            items_unconfirmed = self.items_unconfirmed,
            items_incomplete = self.items_incomplete,
            errors = self.errors,
            retries = self.retries,
            bytes = self.bytes,
            duration_ms = self.duration_ms,
            "run over"
        );
    }
}
