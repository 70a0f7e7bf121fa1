//! Reads the baselines that the grants of routine runs carry, for many sites at once.
//!
//! A scraper usually gets its baseline only after the start of its run has passed through the queue. A [`Routine`] run needs
//! no such wait, because the stored result of the previous run shows that the queue has no message about the site.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::work::{BaselinePage, Routine, SiteRef};

use crate::query::value;
use crate::sites::runs;
use crate::store::Store;

/// Returns up to `$2` items of the sites with the names `$1` that are not gone.
const PRESENT_ITEMS: &str = "
    SELECT site, id, scraped_at_ms FROM items
    WHERE site = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND gone_at_ms IS NULL LIMIT $2";

/// Returns the hashes of the scrapers' notes about the sites with the ids `$1`.
const NOTES: &str = "
    SELECT site, hash FROM site_notes WHERE site = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

#[derive(Deserialize)]
struct BaselineRow {
    site: String,
    id: String,
    scraped_at_ms: i64,
}

#[derive(Deserialize)]
struct NotesRow {
    hash: String,
}

impl Store {
    /// Returns a [`Routine`] for each of the `sites` that can have one, by the site's name.
    ///
    /// Each site comes with the start of its previous run, as its scraper has reported it. The site can have a routine if the
    /// database has the result of that very run, and the result is good.
    pub async fn routines(&self, mut sites: Vec<(SiteRef, i64)>) -> Result<HashMap<String, Routine>, DatabaseError> {
        let mut routines = HashMap::new();
        if sites.is_empty() {
            return Ok(routines);
        }
        let now_ms = self.now_ms().await?;
        let mut session = self.session().await?;

        // A result is stored after the items of its run. Reading it before them ensures that those items are complete.
        let names: Vec<_> = sites.iter().map(|(site, _)| site.name.as_str()).collect();
        let stored_runs = runs::read_many(&mut session, &names).await?;
        sites.retain(|(site, previous_start_ms)| {
            stored_runs.get(&site.name).is_some_and(|runs| runs.allows_routine_after(*previous_start_ms))
        });

        let names = value::keys(sites.iter().map(|(site, _)| &site.name))?;
        let items_max = Routine::ITEMS_MAX * sites.len() as u64;
        let items: Vec<BaselineRow> = session.run(PRESENT_ITEMS, &[&names, &(items_max + 1)]).await?.all()?;
        if items.len() as u64 > items_max {
            // The runs have seen fewer items, so another publisher has added some. The query may have left rows out, and
            // then no baseline is known to be complete.
            return Ok(routines);
        }

        let ids = value::keys(sites.iter().map(|(site, _)| &site.id))?;
        let mut all_notes = session.run(NOTES, &[&ids]).await?.by_key()?;
        for (site, previous_start_ms) in sites {
            let notes = all_notes.remove(&site.id).map(|NotesRow { hash }| hash);
            let baseline = BaselinePage { items: Vec::new(), next: None, notes, now_ms };
            routines.insert(site.name, Routine { previous_start_ms, baseline, may_skip_queue: false });
        }

        for BaselineRow { site, id, scraped_at_ms } in items {
            if let Some(routine) = routines.get_mut(&site) {
                routine.baseline.items.push((id, scraped_at_ms));
            }
        }
        Ok(routines)
    }
}
