//! Compares a checked list with what its feed has stored.

use symphony_feed::CheckedList;
use symphony_model::{
    feed::{ColumnRole, FeedMemory, LastList, ListState, PriceList, PriceMoves},
    records::Token,
};
use symphony_store::{DatabaseError, Store};

use super::import::visit_items;

/// Most prices of a list that are compared with the stored ones. They are spread evenly.
const PRICES_COMPARED_MAX: u64 = 1000;

/// Returns the last stored list of a feed, and what a reading needs to know of it.
pub(super) async fn recall(
    database: &Store,
    token: &Token,
    feed: &str,
) -> Result<(Option<LastList>, FeedMemory), DatabaseError> {
    let mut last = database.last_list(feed).await?;
    if last.is_none()
        && let Some(list) = database.last_stored_list(feed).await?
    {
        let found = LastList::of(&list, None);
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
    checked: CheckedList,
    last: &LastList,
) -> Result<(CheckedList, Vec<String>), DatabaseError> {
    let (checked, moves) = if checked.fields().iter().any(|field| field == ColumnRole::Price.name()) {
        price_moves(database, checked, list.report.items).await?
    } else {
        (checked, PriceMoves::default())
    };
    Ok((checked, last.doubts(list, &moves).into_iter().chain(moves.doubt()).collect()))
}

async fn price_moves(
    database: &Store,
    checked: CheckedList,
    items: u64,
) -> Result<(CheckedList, PriceMoves), DatabaseError> {
    let (distance, mut count) = (items.div_ceil(PRICES_COMPARED_MAX).max(1), 0_u64);
    let (checked, sample) = visit_items(checked, Vec::new(), move |sample, item| {
        if count.is_multiple_of(distance) {
            sample.push((item.price().map(|(_, price)| price), format!("{:.100}", item.title), item.id));
        }
        count += 1;
    })
    .await?;
    let stored = database.present_prices(&sample.iter().map(|(.., id)| id.as_str()).collect::<Vec<_>>()).await?;
    let mut moves = PriceMoves::default();
    for (listed, title, id) in &sample {
        if let Some(stored) = stored.get(id) {
            moves.add(title, stored, listed.as_ref());
        }
    }
    Ok((checked, moves))
}
