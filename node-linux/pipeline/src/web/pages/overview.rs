//! The sites and the number of items, which every page of the list shows.
//!
//! They change slowly. Reading them for each request made the page take three queries instead of one.

use std::sync::Arc;

use symphony_store::{DatabaseError, Store};

use crate::cached::Cached;

pub(super) struct Overview {
    pub(super) sites: Vec<String>,
    pub(super) items: u64,
}

/// Reads the overview at most once per second. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Overviews(Cached<Arc<Overview>>);

impl Overviews {
    pub(super) async fn latest(&self, database: &Store) -> Result<Arc<Overview>, DatabaseError> {
        let read = async {
            let (sites, counts) = tokio::try_join!(database.sites_with_items(), database.counts())?;
            Ok(Arc::new(Overview { sites, items: counts.items }))
        };
        self.0.try_get(read).await
    }
}
