//! Compares a checked list with what its feed has stored.

use symphony_feed::{CheckedList, ListedPrice};
use symphony_model::{
    feed::{ColumnRole, FeedMemory, LastList, ListState, PriceList, PriceMoves},
    records::Token,
};
use symphony_store::{DatabaseError, Store};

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

/// Returns the ways in which a list differs from the `last` one so much that an operator must see it.
pub(super) async fn doubts(
    database: &Store,
    list: &PriceList,
    checked: &mut CheckedList,
    last: &LastList,
) -> Result<Vec<String>, DatabaseError> {
    let mut moves = PriceMoves::default();
    if checked.fields().iter().any(|field| field == ColumnRole::Price.name()) {
        let sample: Vec<_> = checked.prices().collect();
        let stored = database.present_prices(&sample.iter().map(|it| it.item_id.as_str()).collect::<Vec<_>>()).await?;
        for ListedPrice { item_id, title, price } in sample {
            stored.get(item_id).into_iter().for_each(|stored| moves.add(title, stored, price.as_ref()));
        }
    }
    Ok(last.doubts(list, &moves).into_iter().chain(moves.doubt()).collect())
}
