//! Makes one page of the results of several queries.

use crate::query::session::FirstRows;

/// Merges the first rows of lists that are sorted by `key`. Each query has asked for one row more than `limit`.
///
/// The page ends where the first list with further rows ends, and `is_cut` tells whether rows may follow. Of two rows with
/// the same key, that of the later list stays.
pub(super) fn merge<T, K: Ord>(lists: Vec<FirstRows<T>>, limit: usize, key: impl Fn(&T) -> K) -> FirstRows<T> {
    let unfinished = lists.iter().filter(|list| list.is_cut || list.rows.len() > limit);
    let end = unfinished.filter_map(|list| list.rows.last().map(&key)).min();
    let len_next = lists.iter().map(|list| list.len_next).min().unwrap_or(limit);

    let mut rows: Vec<_> = lists.into_iter().rev().flat_map(|list| list.rows).collect();
    rows.retain(|row| end.as_ref().is_none_or(|end| key(row) <= *end));
    rows.sort_by_key(&key);
    rows.dedup_by_key(|row| key(row));

    let is_cut = end.is_some() || rows.len() > limit;
    rows.truncate(limit);
    FirstRows { rows, is_cut, len_next }
}
