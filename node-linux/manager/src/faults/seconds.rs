//! Finds a publisher that sends its times in seconds. Its items are stored, and the queue gives it no warning.
//!
//! Read as milliseconds, a time such as 1,800,000,000 lies in January 1970. The fault lasts while the database has such
//! an item from the last 24 hours. After each search, 12 observations are skipped, which is a minute by default.

use symphony_pipeline::{
    faults::{Fault, Subject},
    stages::{SOURCE_TIMEOUT, within},
};
use symphony_protocols::unix_time::now_ms;
use symphony_store::Store;
use tokio::sync::watch;

/// Time for which such an item counts, unless a later state replaces it.
const LIFETIME_MS: i64 = 24 * 60 * 60 * 1000;
/// Observations that are skipped after a search, because no index serves it.
const OBSERVATIONS_SKIPPED: u32 = 12;

const REMEDY: &str = "Let the publisher multiply `scraped_at_ms` by 1000. The problem ends when these items are sent \
                      again, or after a day.";

/// Searches the database at the start, after a suspicious message, and while the fault lasts.
pub(super) struct SecondsSearch {
    suspicions: watch::Receiver<()>,
    pause: u32,
    /// The site that the latest search has found.
    site: Option<String>,
}

impl SecondsSearch {
    pub(super) fn new(mut suspicions: watch::Receiver<()>) -> Self {
        suspicions.mark_changed();
        Self { suspicions, pause: 0, site: None }
    }

    /// Returns one fault for all such items.
    pub(super) async fn fault(&mut self, database: &Store) -> Option<Fault> {
        if self.pause > 0 {
            self.pause -= 1;
        } else if self.suspicions.borrow_and_update().has_changed() || self.site.is_some() {
            self.pause = OBSERVATIONS_SKIPPED;
            if let Ok(site) = within(SOURCE_TIMEOUT, database.site_with_time_in_seconds(now_ms() - LIFETIME_MS)).await {
                self.site = site;
            }
        }

        let site = self.site.as_ref()?;
        let cause = format!("Items of the site {site} are dated 1970, because `scraped_at_ms` seems to count seconds.");
        Some(Fault::new("seconds", Subject::Publisher, "Times in seconds", &cause, REMEDY, now_ms()))
    }
}
