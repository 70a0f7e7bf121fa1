//! Reads the baselines that the grants of routine runs carry, for many sites at once.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_model::work::{BaselinePage, Routine, SiteRef};
use symphony_protocols::sql::DatabaseError;

use crate::query::value;
use crate::sites::runs;
use crate::store::Store;

const OFFERED: &str = "
    SELECT site, id, scraped_at_ms FROM items
    WHERE site = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))) AND gone_at_ms IS NULL LIMIT $2";

const NOTES: &str = "
    SELECT site, hash FROM site_notes WHERE site = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

#[derive(Deserialize)]
struct OfferedRow {
    site: String,
    id: String,
    scraped_at_ms: i64,
}

#[derive(Deserialize)]
struct NotesRow {
    hash: String,
}

impl Store {
    /// Returns the routines of those sites that can have one, by their names. Each site comes with the start of the run
    /// that its scraper has ended last.
    pub async fn routines(&self, mut sites: Vec<(SiteRef, i64)>) -> Result<HashMap<String, Routine>, DatabaseError> {
        let mut routines = HashMap::new();
        if sites.is_empty() {
            return Ok(routines);
        }
        let now_ms = self.now_ms().await?;
        let mut session = self.session().await?;

        // A result is stored after the items of its run, so it is read before them.
        let names: Vec<_> = sites.iter().map(|(site, _)| site.name.as_str()).collect();
        let stored = runs::read_many(&mut session, &names).await?;
        sites
            .retain(|(site, start_ms)| stored.get(&site.name).is_some_and(|runs| runs.allows_routine_after(*start_ms)));

        let names = value::keys(sites.iter().map(|(site, _)| &site.name))?;
        let items_max = Routine::ITEMS_MAX * sites.len() as u64;
        let offered: Vec<OfferedRow> = session.run(OFFERED, &[&names, &(items_max + 1)]).await?.all()?;
        if offered.len() as u64 > items_max {
            // Another program has stored further items.
            return Ok(routines);
        }

        let ids = value::keys(sites.iter().map(|(site, _)| &site.id))?;
        let mut all_notes = session.run(NOTES, &[&ids]).await?.by_key()?;
        for (site, previous_start_ms) in sites {
            let notes = all_notes.remove(&site.id).map(|NotesRow { hash }| hash);
            let baseline = BaselinePage { items: Vec::new(), next: None, notes, now_ms };
            routines.insert(site.name, Routine { previous_start_ms, baseline, may_skip_queue: false });
        }
        for OfferedRow { site, id, scraped_at_ms } in offered {
            if let Some(routine) = routines.get_mut(&site) {
                routine.baseline.items.push((id, scraped_at_ms));
            }
        }
        Ok(routines)
    }
}
