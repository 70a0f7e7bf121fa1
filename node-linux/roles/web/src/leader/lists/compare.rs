//! Compares a checked list with what its feed has stored.
//!
//! A present item that the list lacks is *unlisted*. It is a *leftover* if the previous list has lacked it too: earlier
//! releases marked no item as gone while a row lacked its key. A leftover is marked as gone, but does not count as missing
//! from this list.

use symphony_feed::CheckedList;
use symphony_model::lists::{FeedMemory, FormerList, ItemComparison, LastList, ListEffect, ReceivedList};
use symphony_model::{change::reading::Cause, feed::ListState, records::Token};
use symphony_store::{DatabaseError, Store};

use super::{missing::Missing, steps::BATCH_ITEMS};

/// A list beside the present items of its feed.
pub(super) struct Compared {
    pub(super) items: ItemComparison,
    /// The items that are gone if the list is stored.
    pub(super) gone: Missing,
    pub(super) effect: ListEffect,
}

/// Returns the last stored list of a feed, and what a reading needs to know of it.
pub(super) async fn last_list(
    database: &Store,
    token: &Token,
    feed: &str,
) -> Result<(Option<LastList>, FeedMemory), DatabaseError> {
    let mut last = database.last_list(feed).await?;
    if last.is_none()
        && let Some(list) = database.last_stored_list(feed).await?
    {
        let found = LastList::new(&list, None);
        if list.state == ListState::Storing {
            return Ok((None, FeedMemory::Reading(found.reading)));
        }
        // The next reading of that list replaces its report.
        database.keep_last_list(token, feed, last.insert(found)).await?;
    }
    if !database.feed_has_items(feed).await? {
        return Ok((None, FeedMemory::New));
    }
    let memory = last.as_ref().map_or(FeedMemory::Items, |last| FeedMemory::Reading(last.reading.clone()));
    Ok((last, memory))
}

/// Compares the rows of a list with the present items. `former` is given for a feed that may have leftovers: an item that
/// this previous list lacks too is one.
pub(super) async fn items(
    database: &Store,
    list: &ReceivedList,
    checked: &mut CheckedList,
    last: Option<&LastList>,
    former: Option<&FormerList>,
) -> Result<Compared, DatabaseError> {
    let sample = checked.take_sample();
    let ids: Vec<_> = sample.rows.iter().map(|row| row.item.id.clone()).collect();
    let details = sample.detail_fields.clone();
    let mut items = ItemComparison::new(sample, database.present_summaries(&ids, &details).await?, last);

    let (present, mut unlisted) = unlisted_items(database, list, checked).await?;
    // If the feed's key columns have changed, so have all ids, and all items would look like leftovers. So leftovers are
    // recognised only if more than half of the list's items are present already.
    let has_same_ids = 2 * (present - unlisted.len() as u64) > list.report.items;
    let former = former.filter(|former| has_same_ids && !matches!(former, FormerList::UnknownWithLeftovers));
    let mut gone = Missing::default();
    while !unlisted.is_empty() {
        for item in database.present_summaries(&unlisted.take(BATCH_ITEMS), &details).await? {
            let is_leftover = former.is_some_and(|former| former.cause_of_absence(&item.id) == Some(Cause::Reader));
            if items.add_unlisted(&item, is_leftover) {
                gone.add(item.id);
            }
        }
    }

    if items.spares_missing() {
        gone = Missing::default();
    }
    Ok(Compared { effect: items.effect(present), items, gone })
}

/// Returns the number of the present items, and the ids of the unlisted ones. A list with `changes_only` has no unlisted
/// items.
async fn unlisted_items(
    database: &Store,
    list: &ReceivedList,
    checked: &mut CheckedList,
) -> Result<(u64, Missing), DatabaseError> {
    let mut unlisted = Missing::default();
    if list.settings.changes_only {
        return Ok((0, unlisted));
    }
    if let Some(present) = checked.count_if_all_mentioned() {
        return Ok((present, unlisted));
    }

    let mut present = 0;
    let visit = |id: String| {
        present += 1;
        if !checked.mentions(&id) {
            unlisted.add(id);
        }
    };
    database.visit_present_ids(&list.settings.name, visit).await?;
    Ok((present, unlisted))
}
