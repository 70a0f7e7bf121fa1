//! Publishes items again that the queue has confirmed and may have lost.
//!
//! This only reads the state of a site, so it works during a run. The journal names the last message of each item, and
//! the file of seen items has its content.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use futures_util::future::try_join_all;
use symphony_adapters::{
    broker::{Broker, BrokerError, Message},
    task,
};
use symphony_config::Site;
use symphony_model::{change::reading::ItemReading, item::Item};
use thiserror::Error;

use super::items::{BATCH_LEN_MAX, body};
use crate::{
    hash::Hash128,
    state::{
        folder::{self, Ids},
        ledger::Published,
        seen::EarlierItems,
    },
};

/// Why items were not published again.
#[derive(Debug, Error)]
pub(crate) enum RepublishError {
    #[error("the state folder: {0}")]
    State(#[from] io::Error),
    #[error(transparent)]
    Broker(#[from] BrokerError),
}

/// The name and the folder of a site.
#[derive(Clone)]
pub(crate) struct SiteFolder {
    pub(crate) name: String,
    pub(crate) path: PathBuf,
}

impl SiteFolder {
    /// Returns the folders of the sites in the configuration file.
    pub(crate) fn all(state: &Path, sites: &[Site], ids: &Ids) -> Vec<Self> {
        let new =
            |site: &Site| Self { name: site.name.clone(), path: folder::site_path(state, ids.site_id(site), true) };
        sites.iter().map(new).collect()
    }
}

/// Publishes the last state of items. Returns how many, which leaves out those whose content is not on the disk.
pub(crate) async fn publish(
    broker: &dyn Broker,
    site: &SiteFolder,
    items: &[(Hash128, Published)],
) -> Result<u64, RepublishError> {
    let folder = site.path.clone();
    let wanted = items.iter().map(|(id, _)| *id).collect();
    let seen = Arc::new(task::blocking(move || EarlierItems::find(&folder, &wanted)).await??);
    let mut published = 0;
    for batch in items.chunks(BATCH_LEN_MAX) {
        let seen = Arc::clone(&seen);
        let batch = batch.to_vec();
        let read = move || batch.iter().filter_map(|(id, last)| message(&seen, *id, last)).collect();
        let messages: Vec<_> = task::blocking(read).await?;
        let count = try_join_all(messages.iter().map(|message| broker.publish(message))).await?.len() as u64;
        metrics::counter!("symphony_scraper_items_published_again_total", "site" => site.name.clone()).increment(count);
        published += count;
    }
    Ok(published)
}

/// Returns a message that repeats an item, with the time of the item's last message. So it replaces no later state, and
/// brings no gone item back.
///
/// If the database lacked a gone item, the next complete run marks it as gone.
///
/// The id is that of the last message, extended by the hash of the content. The unchanged id would be refused for an item
/// that has moved to another page since, because its content then differs from that of the last message.
fn message(seen: &EarlierItems, id: Hash128, last: &Published) -> Option<Message> {
    let mut item = seen.get(id, last.content)?;
    // The journals of release 0.0 have no times.
    if last.scraped_at_ms != 0 {
        item.scraped_at_ms = last.scraped_at_ms;
    }
    let may_move = last.sighting.as_ref().is_some_and(|sighting| sighting.listed);
    let message = Message {
        id: format!("{}-{}", last.message_id, last.content),
        content_type: Item::CONTENT_TYPE.to_owned(),
        body: Bytes::from(body(&item, ItemReading { may_move, ..ItemReading::default() }).ok()?),
    };
    (message.body.len() <= Message::BODY_LEN_MAX).then_some(message)
}
