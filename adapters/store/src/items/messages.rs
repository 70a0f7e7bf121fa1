//! Stores the items that come from the queue, or by HTTP.

use std::collections::{BTreeMap, VecDeque};

use symphony_model::{
    alert::Rules,
    api::receipt::{LIKE_SECONDS, Receipt, is_in_seconds},
    change::{MessageKind, order},
    clock::is_ahead,
    item::weight::Weight,
    records::{Incoming, Outcome, Token},
    update::{Arrival, Update},
};
use symphony_protocols::sql::DatabaseError;

use crate::definitions::names;
use crate::items::batch::{Message, MessageBatch};
use crate::items::inbox::{self, Received};
use crate::items::matching;
use crate::items::update::{self, Step, Steps};
use crate::store::Store;
use crate::write::Write;

/// A message that may change its item.
struct Pending {
    /// Its place in the batch.
    place: usize,
    kind: MessageKind,
    message: Message,
}

/// For the messages that were applied, by their places: the time of the newer state, if the message was dropped for one.
type NewerTimes = BTreeMap<usize, Option<i64>>;

impl Store {
    /// Works like [`Store::store_batch`] for messages that are parsed already, and returns only their outcomes.
    pub async fn store_items(
        &self,
        token: &Token,
        messages: &[Incoming],
        rules: &Rules,
    ) -> Result<Vec<Outcome>, DatabaseError> {
        let mut batch = MessageBatch::default();
        for incoming in messages {
            batch.push(incoming.clone(), &BTreeMap::new(), Weight::default())?;
        }
        Ok(self.store_batch(token, batch, rules).await?.into_iter().map(|receipt| receipt.outcome).collect())
    }

    /// Stores a batch of items, their changes and the alerts of `rules` in one transaction. Returns a receipt for each
    /// message, in the same order. A message that is delivered several times changes its item once.
    pub async fn store_batch(
        &self,
        token: &Token,
        MessageBatch { messages, .. }: MessageBatch,
        rules: &Rules,
    ) -> Result<Vec<Receipt>, DatabaseError> {
        let mut write = self.write(token).await?;
        let received = inbox::receive(&mut write, &messages).await?;
        let sent: Vec<_> = messages.iter().map(|message| (message.id.clone(), message.scraped_at_ms)).collect();

        let pending = messages.into_iter().zip(&received).enumerate();
        let pending: Vec<_> = pending
            .filter_map(|(place, (message, received))| Some(Pending { place, kind: received.kind?, message }))
            .collect();
        warn_of_wrong_times(&pending, write.now_ms);
        let newer_times = Box::pin(apply_in_steps(&mut write, pending, rules)).await?;

        let mut noted = BTreeMap::new();
        let mut receipts = Vec::new();
        for (place, ((id, at_ms), received)) in sent.into_iter().zip(received).enumerate() {
            let Received { outcome, kind, newer_at_ms: before } = received;
            let before = noted.get(&id).copied().filter(|_| outcome == Outcome::Duplicate).unwrap_or(before);
            let newer_at_ms = newer_times.get(&place).copied().unwrap_or(before);
            // A repetition with another time can bring a dropped item in, but does not undo one that was stored.
            if newer_at_ms != before && (kind == Some(MessageKind::New) || newer_at_ms.is_none()) {
                noted.insert(id.clone(), newer_at_ms);
            }
            receipts.push(Receipt::new(id, outcome, at_ms, newer_at_ms));
        }
        inbox::note_outdated(&mut write, &noted).await?;
        write.commit().await?;

        if receipts.iter().any(|receipt| receipt.outcome == Outcome::Stored && !receipt.outdated) {
            self.database.note_new_data();
        }
        Ok(receipts)
    }

    /// Returns the site of an item that was stored after `since_ms`, and whose time seems to count seconds. It may read all
    /// items of that period.
    pub async fn site_with_time_in_seconds(&self, since_ms: i64) -> Result<Option<String>, DatabaseError> {
        const FIND: &str = "
            SELECT site FROM items
            WHERE stored_at_ms > $1 AND scraped_at_ms >= $2 AND scraped_at_ms < $3 AND gone_at_ms IS NULL
            ORDER BY stored_at_ms DESC LIMIT 1";
        self.read(FIND, &[&since_ms, &LIKE_SECONDS.start, &LIKE_SECONDS.end]).await?.value()
    }
}

/// Applies the messages a few at a time, so that neither they nor their stored items exceed [`Weight::STEP_MAX`].
async fn apply_in_steps(write: &mut Write, pending: Vec<Pending>, rules: &Rules) -> Result<NewerTimes, DatabaseError> {
    // The messages about one item may fall into several steps.
    let mut left = VecDeque::new();
    for mut of_item in by_item(pending).into_values() {
        order::sort(&mut of_item, |it| it.message.scraped_at_ms, write.now_ms);
        left.extend(of_item);
    }

    let mut newer_times = NewerTimes::new();
    while !left.is_empty() {
        let mut weight = Weight::default();
        let fitting = left.iter().take_while(|it| {
            weight += it.message.weight;
            !weight.exceeds(Weight::STEP_MAX)
        });
        let len = fitting.count().max(1);
        let mut taken = by_item(left.drain(..len));

        let mut steps = Steps::new(taken.keys().cloned());
        while let Some(Step { ids, update }) = steps.next(write, rules).await? {
            let of_items = ids.iter().filter_map(|id| taken.remove(id)).collect();
            newer_times.extend(apply(write, update, of_items).await?);
        }
    }
    Ok(newer_times)
}

fn by_item(pending: impl IntoIterator<Item = Pending>) -> BTreeMap<String, Vec<Pending>> {
    let mut by_item: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for it in pending {
        by_item.entry(it.message.key()).or_default().push(it);
    }
    by_item
}

/// Applies the messages about each item of an update, and saves it.
async fn apply(
    write: &mut Write,
    mut update: Update<'_>,
    of_items: Vec<Vec<Pending>>,
) -> Result<NewerTimes, DatabaseError> {
    let places: Vec<_> = of_items.iter().flatten().map(|it| it.place).collect();
    let arrival =
        |Pending { kind, message, .. }| Ok(Arrival { kind, reading: message.reading, item: message.into_item()? });
    let arrivals = of_items.into_iter().map(|of_item| of_item.into_iter().map(arrival).collect());
    let arrivals: Vec<Vec<Arrival>> = arrivals.collect::<Result<_, DatabaseError>>()?;

    let coming: Vec<_> = arrivals.iter().flatten().map(|Arrival { item, .. }| item).collect();
    update.offers = matching::offers(&mut write.session, &coming, &update.states).await?;
    let sites: Vec<_> = coming.iter().map(|item| (&*item.site, item.scraped_at_ms)).collect();
    let names = names::for_messages(write, &sites).await?;
    update.follow_renames(&names);

    let mut newer_times = Vec::new();
    for mut messages in arrivals {
        // The inbox has the hash of the message as it was sent.
        messages.iter_mut().for_each(|Arrival { item, .. }| item.site = names.present(&item.site).to_owned());
        let is_late = messages.iter().all(|Arrival { item, .. }| names.is_late(&item.site, item.scraped_at_ms));
        newer_times.extend(if is_late {
            update.apply_late_messages(messages)
        } else {
            update.apply_messages(messages)
        });
    }
    update::save(write, update).await?;
    Ok(places.into_iter().zip(newer_times).collect())
}

/// Logs the new message that is furthest in the future, and the first with a time in seconds, if there are such.
fn warn_of_wrong_times(pending: &[Pending], now_ms: i64) {
    let new = || pending.iter().filter(|it| it.kind == MessageKind::New).map(|it| &it.message);
    if let Some(Message { item_id, site, scraped_at_ms, .. }) = new().max_by_key(|message| message.scraped_at_ms)
        && is_ahead(*scraped_at_ms, now_ms)
    {
        let message = "an item was scraped in the future: set the clocks of its scraper and of the database";
        tracing::warn!(site, item = item_id, ahead_s = scraped_at_ms.saturating_sub(now_ms) / 1000, "{message}");
    }
    if let Some(Message { item_id, site, scraped_at_ms, .. }) = new().find(|it| is_in_seconds(it.scraped_at_ms)) {
        tracing::warn!(
            site,
            item = item_id,
            scraped_at_ms,
            "the time of an item looks like seconds: send milliseconds"
        );
    }
}
