//! Stores the items that come from the queue.

use std::collections::{BTreeMap, HashMap};

use symphony_model::{
    alert::Rules,
    change::{MessageKind, reading::ItemReading},
    clock::is_ahead,
    item::Item,
    records::{Incoming, Outcome, Token},
    update::Arrival,
};
use symphony_protocols::sql::DatabaseError;

use crate::definitions::names;
use crate::items::inbox::{self, Message};
use crate::items::matching;
use crate::items::update;
use crate::query::value;
use crate::store::Store;

impl Store {
    /// Stores a batch of items, their changes and the alerts of `rules` in one transaction. Returns an outcome for each
    /// message, in the same order. A message that is delivered several times changes its item once.
    pub async fn store_items(
        &self,
        token: &Token,
        batch: &[Incoming],
        rules: &Rules,
    ) -> Result<Vec<Outcome>, DatabaseError> {
        self.store_read_items(token, batch, &BTreeMap::new(), &HashMap::new(), rules).await
    }

    /// Works like [`Store::store_items`], with the `readings` of some messages by their ids. `stored_ids` replaces the ids
    /// of items that a scraper could not compare with the database.
    pub async fn store_read_items(
        &self,
        token: &Token,
        batch: &[Incoming],
        readings: &BTreeMap<String, ItemReading>,
        stored_ids: &HashMap<String, String>,
        rules: &Rules,
    ) -> Result<Vec<Outcome>, DatabaseError> {
        let messages = batch.iter().map(Message::new).collect::<Result<Vec<_>, _>>()?;
        let mut write = self.write(token).await?;
        let received = inbox::receive(&mut write, &messages).await?;
        let mut by_item: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for (incoming, (_, kind)) in batch.iter().zip(&received) {
            if let Some(kind) = kind {
                let reading = readings.get(&incoming.message_id).copied().unwrap_or_default();
                let mut item = value::storable(&incoming.item)?;
                if let Some(id) = stored_ids.get(&item.id) {
                    item.id.clone_from(id);
                }
                by_item.entry(item.id.clone()).or_default().push(Arrival { item, kind: *kind, reading });
            }
        }
        if !by_item.is_empty() {
            warn_of_future(by_item.values().flatten(), write.now_ms);
            let mut update = update::read(&mut write, value::keys(by_item.keys())?, rules).await?;
            let coming: Vec<_> = by_item.values().flatten().map(|Arrival { item, .. }| item).collect();
            update.offers = matching::offers(&mut write.session, &coming, &update.states).await?;
            let sites: Vec<_> =
                by_item.values().flatten().map(|Arrival { item, .. }| (&*item.site, item.scraped_at_ms)).collect();
            let names = names::for_messages(&mut write, &sites).await?;
            update.follow_renames(&names);
            for mut messages in by_item.into_values() {
                // The inbox has the hash of the message as it was sent.
                messages.iter_mut().for_each(|Arrival { item, .. }| item.site = names.present(&item.site).to_owned());
                if messages.iter().all(|Arrival { item, .. }| names.is_late(&item.site, item.scraped_at_ms)) {
                    update.apply_late_messages(messages);
                } else {
                    update.apply_messages(messages);
                }
            }
            update::save(&mut write, update).await?;
        }
        write.commit().await?;
        Ok(received.into_iter().map(|(outcome, _)| outcome).collect())
    }
}

/// Logs the new message that is furthest in the future, if any is.
fn warn_of_future<'a>(messages: impl Iterator<Item = &'a Arrival>, now_ms: i64) {
    let items = messages.filter(|message| message.kind == MessageKind::New).map(|Arrival { item, .. }| item);
    if let Some(Item { id, site, scraped_at_ms, .. }) = items.max_by_key(|item| item.scraped_at_ms)
        && is_ahead(*scraped_at_ms, now_ms)
    {
        let message = "an item was scraped in the future: set the clocks of its scraper and of the database";
        tracing::warn!(site, item = id, ahead_s = scraped_at_ms.saturating_sub(now_ms) / 1000, "{message}");
    }
}
