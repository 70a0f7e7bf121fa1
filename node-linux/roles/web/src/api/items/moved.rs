//! Keeps the id of an item that has moved to another URL.
//!
//! Such an item keeps the id of its first URL, and the scraper that has noticed the move writes that into the site's notes.
//! Another scraper that has not reached a leader lacks the notes. It takes the item for a new one, and sends it under the id
//! of its new URL. Only the items of such a scraper are examined here: their messages are marked as `uncompared`.

use std::collections::{HashMap, HashSet};

use symphony_model::change::reading;
use symphony_store::{DatabaseError, MessageBatch, Store};

use crate::definitions::Defined;

/// Gives the moved items in a batch the ids under which they are stored.
pub(crate) async fn restore_ids(
    database: &Store,
    defined: &Defined,
    batch: &mut MessageBatch,
) -> Result<(), DatabaseError> {
    let stored_by_sent = stored_ids(database, defined, batch).await?;
    batch.replace_ids(|id| stored_by_sent.get(id).cloned());
    Ok(())
}

/// Returns the ids under which moved items are stored, by the ids that a batch has for them.
async fn stored_ids(
    database: &Store,
    defined: &Defined,
    batch: &MessageBatch,
) -> Result<HashMap<String, String>, DatabaseError> {
    let uncompared: Vec<_> = batch.uncompared().collect();
    let site_names: HashSet<_> = uncompared.iter().map(|(site, _)| defined.present_name(site)).collect();

    let mut stored_by_sent = HashMap::new();
    for name in site_names {
        let Some(site) = defined.sites().find(|site| site.name == name) else { continue };
        let notes = database.site_notes(&site.id).await?.unwrap_or_default();
        let mut moved = reading::stored_ids(&notes);
        stored_by_sent.extend(uncompared.iter().filter_map(|(_, sent_id)| moved.remove_entry(*sent_id)));
    }

    // An item that is already stored under the id that was sent keeps that id.
    if !stored_by_sent.is_empty() {
        let sent_ids: Vec<_> = stored_by_sent.keys().cloned().collect();
        for item in database.items_with_ids(&sent_ids).await? {
            stored_by_sent.remove(&item.id);
        }
    }
    Ok(stored_by_sent)
}
