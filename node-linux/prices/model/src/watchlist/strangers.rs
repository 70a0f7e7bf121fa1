//! Finds the other products that release 0.2.1 has stored for a site, because its address redirected to them.
//!
//! That release stored whichever product it found at the end of a redirect. For example:
//!
//! 1. A user tracks `https://a.example/Bike`. The site has one item, "Bike".
//! 2. The shop drops the bike, and redirects its address to `https://a.example/Bell`.
//! 3. Release 0.2.1 marks "Bike" as gone, and stores "Bell" as a new item of the same site.
//!
//! A product that has no row yet gets its offer and its history from the items and changes of its site. The bell's price
//! would then pass for the bike's. So "Bell" is a *stranger*: the store retires it, and leaves its changes out.
//!
//! An item at another address may also be a variant with a page of its own. The last run tells the two apart:
//!
//! | items that are not gone | the last run has read | strangers |
//! |---|---|---|
//! | Bell | Bell | Bell |
//! | Bike, Bell | Bike | Bell |
//! | Bike, Bell | both | none: "Bell" counts as a variant |

use std::collections::HashSet;

use symphony_model::{change::Change, item::Item, page_url, run::UnreadItem};

use super::site::TrackedSite;
use crate::identity::titles::is_reworded;

/// Returns the ids of the items that are not the product. `items` are those that are not gone, of which the last run has
/// missed the `unread` ones.
pub fn strangers(site: &TrackedSite, items: &[Item], changes: &[Change], unread: &[UnreadItem]) -> HashSet<String> {
    let is_at_address =
        |change: &Change| change.values.url.parse().is_ok_and(|url| page_url::key(&url) == site.url_key);
    // The latest change at the site's own address has the product's title. Without one, nothing counts as a stranger.
    let Some(original) = changes.iter().rfind(|change| is_at_address(change)) else { return HashSet::new() };

    // The product may have moved. Without a price to compare, its title may differ only in the words of a sale.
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
