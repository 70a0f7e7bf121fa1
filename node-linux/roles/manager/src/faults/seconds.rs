//! Finds a publisher that sends its times in seconds. Its items are stored, and the queue gives it no warning.
//!
//! Read as milliseconds, a time such as 1,800,000,000 lies in January 1970. The fault lasts while the database has such
//! an item from the last 24 hours. After each search, 12 observations are skipped, which is a minute by default.

use symphony_adapters::unix_time::now_ms;
use symphony_faults::{
    Fault, Subject,
    stages::{SOURCE_TIMEOUT, within},
};
use symphony_store::Store;
use tokio::sync::watch;

/// Time for which such an item counts, unless a later state replaces it.
const LIFETIME_MS: i64 = 24 * 60 * 60 * 1000;
/// Observations that are skipped after a search, because no index serves it.
const OBSERVATIONS_SKIPPED: u32 = 12;
/// That pause doubles with each further failure, up to an hour by default. In a huge table, every search may time out.
const PAUSE_DOUBLINGS_MAX: u32 = 6;

const REMEDY: &str = "Let the publisher multiply `scraped_at_ms` by 1000. The problem ends when these items are sent \
                      again, or after a day.";

/// Searches the database at the start, after a suspicious message or a failed search, and while the fault lasts.
pub(super) struct SecondsSearch {
    suspicions: watch::Receiver<()>,
    pause: u32,
    /// Searches in a row that have failed.
    failures: u32,
    /// The site that the latest successful search has found.
    site: Option<String>,
}

impl SecondsSearch {
    pub(super) fn new(mut suspicions: watch::Receiver<()>) -> Self {
        suspicions.mark_changed();
        Self { suspicions, pause: 0, failures: 0, site: None }
    }

    /// Returns one fault for all such items.
    pub(super) async fn fault(&mut self, database: &Store) -> Option<Fault> {
        if self.begin_search() {
            let search = database.site_with_time_in_seconds(now_ms() - LIFETIME_MS);
            self.note_search(within(SOURCE_TIMEOUT, search).await);
        }

        let site = self.site.as_ref()?;
        let cause = format!("Items of the site {site} are dated 1970, because `scraped_at_ms` seems to count seconds.");
        Some(Fault::new("seconds", Subject::Publisher, "Times in seconds", &cause, REMEDY, now_ms()))
    }

    /// Returns whether the latest search has failed. A fault that an earlier run has reported may then still be there.
    pub(super) fn has_failed(&self) -> bool {
        self.failures > 0
    }

    /// Counts an observation, and returns whether a search is due.
    fn begin_search(&mut self) -> bool {
        if self.pause > 0 {
            self.pause -= 1;
            return false;
        }
        self.suspicions.borrow_and_update().has_changed() || self.has_failed() || self.site.is_some()
    }

    fn note_search(&mut self, found: Result<Option<String>, String>) {
        match found {
            Ok(site) => {
                self.site = site;
                self.failures = 0;
                self.pause = OBSERVATIONS_SKIPPED;
            }
            Err(_) => {
                self.pause = OBSERVATIONS_SKIPPED << self.failures.min(PAUSE_DOUBLINGS_MAX);
                self.failures = self.failures.saturating_add(1);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_is_repeated_less_and_less_often_until_it_succeeds() {
        let suspicions = watch::Sender::new(());
        let mut search = SecondsSearch::new(suspicions.subscribe());
        let mut skipped_before = |found| {
            let skipped = (0..1000).position(|_| search.begin_search());
            search.note_search(found);
            skipped
        };

        let busy = || Err("no answer".to_owned());
        let skipped = [busy(), busy(), Ok(None), Ok(None)].map(&mut skipped_before);
        assert_eq!(skipped, [Some(0), Some(12), Some(24), None]);
    }
}
