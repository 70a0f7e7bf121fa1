//! Stores the items that come from the queue, or by HTTP. One transaction takes a batch of messages through five
//! stages:
//!
//! 1. [`inbox`] stores the ids of the messages, and recognises those that were received before.
//! 2. [`Steps`] reads the stored items, a few at a time. Each such *step* also passes the next two stages.
//! 3. The model's [`Update`] applies the messages, which gives changes and alerts.
//! 4. [`update::save`] writes items, changes and alerts.
//! 5. [`LateRecords`] puts the messages that were older than their items into the history.

use std::collections::{BTreeMap, VecDeque};

use symphony_adapters::{free_pages, sql::DatabaseError};
use symphony_model::{
    alert::Rules,
    api::receipt::{LIKE_SECONDS, Receipt, is_in_seconds},
    change::{MessageKind, order},
    clock::is_ahead,
    item::weight::Weight,
    records::{Incoming, Outcome, Token},
    update::{Arrival, Disposition, Update},
};

use crate::definitions::{latest::DefinitionHead, names};
use crate::erasure::barriers::{self, Probe};
use crate::items::batch::{Message, MessageBatch};
use crate::items::inbox::{self, Received};
use crate::items::late::LateRecords;
use crate::items::update::{self, Step, Steps};
use crate::store::Store;
use crate::write::Write;

/// The result of [`Store::store_batch_at`].
pub enum Attempt {
    /// The batch is stored.
    Stored(Vec<Receipt>),
    /// Nothing is stored, because the definitions have changed.
    Outdated(MessageBatch),
}

/// A message that may change its item.
struct Pending {
    /// The index of the message in its batch.
    place: usize,
    kind: MessageKind,
    message: Message,
}

/// What the sender of a message is told. If the message is late, this is the time of its item's newer state. Otherwise it
/// is none.
type Answer = Option<i64>;

/// The dispositions about the messages of a batch. The maps have the places of the messages as their keys.
#[derive(Default)]
struct Dispositions {
    answers: BTreeMap<usize, Answer>,
    refusals: BTreeMap<usize, Refusal>,
    late: LateRecords,
}

/// Why a message is not stored.
#[derive(Clone)]
enum Refusal {
    Reason(String),
    /// Its data were erased. It must not become a dead letter, which would hold them again.
    Erased,
}

/// The part of a message that its receipt needs.
struct Sent {
    id: String,
    scraped_at_ms: i64,
}

/// What has become of the messages of a batch.
#[derive(Default)]
struct BatchResult {
    receipts: Vec<Receipt>,
    /// The values of [`Received::newer_at_ms`] that have changed, by the ids of their messages. The inbox keeps them, so
    /// that a repeated message gets the same receipt.
    inbox_times: BTreeMap<String, Answer>,
    /// The new messages that are refused, by their ids. The inbox must not keep these.
    refused: BTreeMap<String, Refusal>,
}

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
        let receipts = self.store_batch(token, batch, rules).await?;
        Ok(receipts.into_iter().map(|receipt| receipt.outcome).collect())
    }

    /// Stores a batch of items, their changes and the alerts of `rules` in one transaction. Returns a receipt for each
    /// message, in the same order. A message that is delivered several times changes its item once.
    pub async fn store_batch(
        &self,
        token: &Token,
        batch: MessageBatch,
        rules: &Rules,
    ) -> Result<Vec<Receipt>, DatabaseError> {
        write_and_commit(self.write(token).await?, batch, rules).await
    }

    /// Works like [`Store::store_batch`] if the definitions still have the `head` at which the `rules` were read. That
    /// spares the caller a query for the head.
    pub async fn store_batch_at(
        &self,
        token: &Token,
        head: DefinitionHead,
        batch: MessageBatch,
        rules: &Rules,
    ) -> Result<Attempt, DatabaseError> {
        let write = self.write(token).await?;
        if write.definitions != Some(head) {
            return write.session.connection.end("ROLLBACK").await.map(|()| Attempt::Outdated(batch));
        }
        write_and_commit(write, batch, rules).await.map(Attempt::Stored)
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

impl Pending {
    fn into_arrival(mut self, update: &Update<'_>) -> Result<Arrival, DatabaseError> {
        // The stored state may have a time that is slightly ahead.
        if !self.message.has_time
            && let Some(state) = update.states.get(&self.message.key())
        {
            let now_ms = self.message.scraped_at_ms;
            self.message.scraped_at_ms = state.time_after(now_ms, now_ms);
        }
        let reading = self.message.reading;
        Ok(Arrival { item: self.message.into_item()?, kind: self.kind, reading })
    }
}

impl Dispositions {
    fn add(&mut self, place: usize, disposition: Disposition) -> Result<(), DatabaseError> {
        match disposition {
            Disposition::Applied => {
                self.answers.insert(place, None);
            }
            Disposition::Late { item, newer_at_ms } => {
                self.answers.insert(place, Some(newer_at_ms));
                self.late.push(&item)?;
            }
            Disposition::Refused(reason) => {
                self.refusals.insert(place, Refusal::Reason(reason));
            }
        }
        Ok(())
    }
}

impl BatchResult {
    /// Makes a receipt for each message. `sent` and `received` are in the order of the batch.
    fn new(sent: Vec<Sent>, received: Vec<Received>, Dispositions { answers, refusals, .. }: &Dispositions) -> Self {
        let mut result = Self::default();
        for (place, (Sent { id, scraped_at_ms }, received)) in sent.into_iter().zip(received).enumerate() {
            // An exact repetition shares the fate of its first copy in this batch.
            let is_repetition = received.outcome == Outcome::Duplicate && received.kind.is_none();
            let refusal = refusals.get(&place).or_else(|| result.refused.get(&id).filter(|_| is_repetition));
            if let Some(refusal) = refusal.cloned() {
                if received.outcome == Outcome::Stored {
                    result.refused.insert(id.clone(), refusal.clone());
                }
                result.receipts.push(match refusal {
                    Refusal::Reason(reason) => Receipt::refused(id, reason),
                    Refusal::Erased => Receipt::erased(id),
                });
                continue;
            }

            // The first copy of a duplicate may be in this very batch. The inbox does not have its answer yet.
            let in_batch = result.inbox_times.get(&id).copied().filter(|_| received.outcome == Outcome::Duplicate);
            let first_answer = in_batch.unwrap_or(received.newer_at_ms);
            // A message that was not applied gets the answer that its first copy has got.
            let answer = answers.get(&place).copied().unwrap_or(first_answer);

            // The inbox keeps the answer to the first copy. A repetition with another time is applied too. If it is
            // accepted, the message no longer counts as outdated. If it is outdated, the inbox stays as it is.
            let is_accepted_repetition = received.kind == Some(MessageKind::Repeated) && answer.is_none();
            let may_change_inbox = received.kind == Some(MessageKind::New) || is_accepted_repetition;
            if answer != first_answer && may_change_inbox {
                result.inbox_times.insert(id.clone(), answer);
            }
            result.receipts.push(Receipt::new(id, received.outcome, scraped_at_ms, answer));
        }
        result
    }
}

async fn write_and_commit(mut write: Write, batch: MessageBatch, rules: &Rules) -> Result<Vec<Receipt>, DatabaseError> {
    let receipts = Box::pin(write_messages(&mut write, batch, rules)).await?;
    write.commit().await.map(|()| receipts)
}

/// Takes a batch through all five stages, in a transaction that the caller ends.
pub(super) async fn write_messages(
    write: &mut Write,
    MessageBatch { mut messages, .. }: MessageBatch,
    rules: &Rules,
) -> Result<Vec<Receipt>, DatabaseError> {
    messages.iter_mut().filter(|message| !message.has_time).for_each(|message| message.scraped_at_ms = write.now_ms);
    let received = inbox::receive(write, &messages).await?;

    let mut sent = Vec::with_capacity(messages.len());
    let mut pending = Vec::new();
    for (place, (message, received)) in messages.into_iter().zip(&received).enumerate() {
        sent.push(Sent { id: message.id.clone(), scraped_at_ms: message.scraped_at_ms });
        // A message without a kind is an exact repetition or a conflict, and changes nothing.
        if let Some(kind) = received.kind {
            pending.push(Pending { place, kind, message });
        }
    }
    warn_of_wrong_times(&pending, write.now_ms);
    let dispositions = Box::pin(apply_in_steps(write, pending, rules)).await?;

    let BatchResult { receipts, inbox_times, refused } = BatchResult::new(sent, received, &dispositions);
    inbox::note_outdated(write, &inbox_times).await?;
    inbox::forget(write, &refused).await?;
    Box::pin(dispositions.late.store(write)).await?;
    Ok(receipts)
}

/// Applies the messages a few at a time, so that neither they nor their stored items exceed [`Weight::STEP_MAX`].
async fn apply_in_steps(
    write: &mut Write,
    pending: Vec<Pending>,
    rules: &Rules,
) -> Result<Dispositions, DatabaseError> {
    // The messages about one item may fall into several steps, so they are sorted by their times first.
    let mut remaining = VecDeque::new();
    for mut of_item in group_by_item(pending).into_values() {
        order::sort(&mut of_item, |pending| pending.message.scraped_at_ms, write.now_ms);
        remaining.extend(of_item);
    }

    // The outer loop limits the weight of the messages, and the inner loop the weight of their stored items.
    let mut dispositions = Dispositions::default();
    while !remaining.is_empty() {
        let len = count_fitting(&remaining);
        let is_heavy = remaining.front().is_some_and(|first| first.message.weight.exceeds(Weight::STEP_MAX));
        let mut taken = group_by_item(remaining.drain(..len));
        if is_heavy {
            // Another thread has parsed the message to check it, and its arena still has those pages.
            free_pages::release();
        }

        let mut steps = Steps::new(taken.keys().cloned());
        while let Some(Step { ids, update }) = steps.next(write, rules).await? {
            let mut groups = ids.iter().filter_map(|id| taken.remove(id)).collect();
            if write.has_erased {
                dispositions
                    .refusals
                    .extend(take_erased(write, &mut groups).await?.map(|place| (place, Refusal::Erased)));
            }
            for (place, disposition) in apply(write, update, groups).await? {
                dispositions.add(place, disposition)?;
            }
        }
        if is_heavy {
            // The next step may run on another thread, whose arena would grow as well.
            free_pages::release();
        }
    }
    Ok(dispositions)
}

/// Removes the messages whose data were erased, and returns their places.
async fn take_erased(
    write: &mut Write,
    groups: &mut Vec<Vec<Pending>>,
) -> Result<impl Iterator<Item = usize> + use<>, DatabaseError> {
    let probe = |Pending { message, .. }: &Pending| {
        let at_ms = message.has_time.then_some(message.scraped_at_ms).or(message.queued_at_ms);
        Probe::message(&message.id, &message.key(), &message.site, at_ms)
    };
    let probes: Vec<_> = groups.iter().flatten().map(probe).collect();
    let mut is_barred = barriers::bar(&mut write.session, &probes).await?.into_iter();

    let mut places = Vec::new();
    for group in groups.iter_mut() {
        places.extend(group.extract_if(.., |_| is_barred.next() == Some(true)).map(|pending| pending.place));
    }
    groups.retain(|group| !group.is_empty());
    Ok(places.into_iter())
}

/// Returns how many of the first messages are light enough to be taken together. A message that is too heavy is taken
/// alone.
fn count_fitting(messages: &VecDeque<Pending>) -> usize {
    let mut weight = Weight::default();
    let fitting = messages.iter().take_while(|pending| {
        weight += pending.message.weight;
        !weight.exceeds(Weight::STEP_MAX)
    });
    fitting.count().max(1)
}

fn group_by_item(messages: impl IntoIterator<Item = Pending>) -> BTreeMap<String, Vec<Pending>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for pending in messages {
        groups.entry(pending.message.key()).or_default().push(pending);
    }
    groups
}

/// Applies messages to an update, and saves the update. Each of the `groups` has the messages about one item.
/// Returns the place and the disposition of each message.
async fn apply(
    write: &mut Write,
    mut update: Update<'_>,
    groups: Vec<Vec<Pending>>,
) -> Result<Vec<(usize, Disposition)>, DatabaseError> {
    let places: Vec<_> = groups.iter().flatten().map(|pending| pending.place).collect();
    let mut arrivals: Vec<Vec<Arrival>> = Vec::with_capacity(groups.len());
    for group in groups {
        let of_item: Result<Vec<Arrival>, DatabaseError> =
            group.into_iter().map(|it| it.into_arrival(&update)).collect();
        arrivals.push(of_item?);
    }

    let coming: Vec<_> = arrivals.iter().flatten().map(|Arrival { item, .. }| item).collect();
    update::announce(write, &mut update, &coming).await?;

    // A site may have been renamed or removed while its messages were in the queue.
    let mut sites: Vec<_> = coming.iter().map(|item| (&*item.site, item.scraped_at_ms)).collect();
    // The earliest time keeps a removed site removed.
    sites.extend(update.other_sites(&coming).map(|site| (site, i64::MIN)));
    let names = names::for_messages(write, &sites).await?;
    update.follow_renames(&names);

    let mut dispositions = Vec::new();
    for mut of_item in arrivals {
        // The site gets its present name only now, because the inbox needs the hash of the message as it was sent.
        for Arrival { item, .. } in &mut of_item {
            item.site = names.present(&item.site).to_owned();
        }

        let is_site_removed = of_item.iter().all(|Arrival { item, .. }| names.is_late(&item.site, item.scraped_at_ms));
        dispositions.extend(if is_site_removed {
            update.apply_to_removed_site(of_item, &names)
        } else {
            update.apply_messages(of_item, &names)
        });
    }

    update::save(write, update).await?;
    Ok(places.into_iter().zip(dispositions).collect())
}

/// Logs the new message that is furthest in the future, and the first with a time in seconds, if there are any.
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
