//! The sites and the number of items, which every page of the list shows.
//!
//! They change slowly. Reading them for each request made the page take three queries instead of one.

use std::{sync::Arc, time::Duration};

use symphony_adapters::task;
use symphony_routes::cached::Cached;
use symphony_store::{DatabaseError, Store};
use tokio::{sync::watch, time::Instant};

/// Number of sites above which no page waits for their names. Each takes a search in an index.
pub(crate) const MANY_SITES: usize = 500;

/// Age at which an overview with more sites than that is read again, in the background.
const READ_AGAIN_AFTER: Duration = Duration::from_secs(10);

pub(crate) struct Overview {
    pub(crate) sites: Vec<String>,
    pub(crate) items: u64,
}

/// Reads the overview at most once per second. Clones share it.
#[derive(Clone, Default)]
pub struct Overviews {
    recent: Cached<Arc<Overview>>,
    /// The last one of any age.
    last: watch::Sender<Option<Arc<Overview>>>,
    /// When a task has last begun to read it.
    asked_at: watch::Sender<Option<Instant>>,
}

impl Overviews {
    pub(crate) async fn latest(&self, database: &Store) -> Result<Arc<Overview>, DatabaseError> {
        let is_large = self.last.borrow().as_ref().is_some_and(|last| last.sites.len() > MANY_SITES);
        match is_large.then(|| self.cached(database)).flatten() {
            Some(last) => Ok(last),
            None => self.read(database).await,
        }
    }

    /// Returns the last overview without waiting. If it is old, a task reads it for later pages.
    pub(crate) fn cached(&self, database: &Store) -> Option<Arc<Overview>> {
        let is_due = |at: &mut Option<Instant>| {
            at.is_none_or(|at| at.elapsed() > READ_AGAIN_AFTER).then(|| *at = Some(Instant::now())).is_some()
        };
        if self.asked_at.send_if_modified(is_due) {
            let overviews = self.clone();
            let database = database.clone();
            task::spawn(async move { drop(overviews.read(&database).await) });
        }
        self.last.borrow().clone()
    }

    async fn read(&self, database: &Store) -> Result<Arc<Overview>, DatabaseError> {
        let read = async {
            let (sites, counts) = tokio::try_join!(database.sites_with_items(), database.counts())?;
            Ok(Arc::new(Overview { sites, items: counts.items }))
        };
        self.recent.try_get(read).await.inspect(|overview| drop(self.last.send_replace(Some(Arc::clone(overview)))))
    }
}
