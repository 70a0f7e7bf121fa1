//! Finds the other products that release 0.2.1 has stored for a site, because its address redirected to them.

use std::collections::HashSet;

use super::{site::TrackedSite, titles::is_reworded};
use crate::{change::Change, item::Item, page_url, run::UnreadItem};

/// Returns the ids of the items that are not the product. `items` are those that are not gone, of which the last run has
/// missed the `unread` ones.
pub fn strangers(site: &TrackedSite, items: &[Item], changes: &[Change], unread: &[UnreadItem]) -> HashSet<String> {
    let is_at_address =
        |change: &Change| change.values.url.parse().is_ok_and(|url| page_url::key(&url) == site.url_key);
    let Some(original) = changes.iter().rfind(|change| is_at_address(change)) else { return HashSet::new() };
    let is_own = |change: &&Change| {
        is_at_address(change) || is_reworded(&original.values.title, &change.values.title, true, None)
    };
    let mut own: HashSet<_> = changes.iter().filter(is_own).map(|change| &change.item_id).collect();

    // What the last run has read together with the product is a variant with a page of its own.
    let read: Vec<_> = items.iter().map(|item| &item.id).filter(|id| unread.iter().all(|it| it.id != **id)).collect();
    if read.iter().any(|id| own.contains(id)) {
        own.extend(read);
    }
    changes.iter().map(|change| &change.item_id).filter(|id| !own.contains(id)).cloned().collect()
}
