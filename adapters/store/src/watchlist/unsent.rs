//! Withdraws the notices about products that have not left, and whose problem is over or may be.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use symphony_model::{
    records::Token,
    watchlist::{Outage, TrackedSite},
};
use symphony_protocols::sql::DatabaseError;

use crate::changes::history;
use crate::mails::outbox;
use crate::preferences;
use crate::store::Store;
use crate::watchlist::list::{self, ProductSet};
use crate::write::Write;

/// The outages of a shop are a preference, whose name is this and the shop.
pub(super) const SHOP_PREFIX: &str = "outages:";

/// The preference with the latest loss of the connection.
pub(super) const CONNECTION: &str = "connection_outage";

/// The notices about the start of an outage that have waited since `$1`.
const WAITING: &str =
    "SELECT key FROM mails WHERE state = 'waiting' AND created_at_ms <= $1 AND key LIKE 'unreadable-%'";

impl Store {
    /// Withdraws those notices that have waited for `patience`, and that no check would withdraw in time. `sites` are the
    /// tracked products.
    pub async fn withdraw_stale_notices(
        &self,
        token: &Token,
        sites: &BTreeMap<String, Arc<TrackedSite>>,
        patience: Duration,
    ) -> Result<(), DatabaseError> {
        let since_ms = self.now_ms().await?.saturating_sub(i64::try_from(patience.as_millis()).unwrap_or(i64::MAX));
        let keys: Vec<String> = self.read(WAITING, &[&since_ms]).await?.column()?;
        if keys.is_empty() {
            return Ok(());
        }

        let mut write = self.write(token).await?;
        // Checks hold this lock while they change outages.
        history::lock(&mut write).await?;
        withdraw_disconnection(&mut write, &keys).await?;
        for shop in keys.iter().filter_map(|key| shop_of(key)) {
            withdraw_removed(&mut write, shop, sites).await?;
        }
        write.commit().await
    }
}

/// Withdraws the notice about the lost connection, if it is among the `waiting` ones. It probably needs that same connection,
/// and would arrive when all works again. The next failed check adds it anew.
async fn withdraw_disconnection(write: &mut Write, waiting: &[String]) -> Result<(), DatabaseError> {
    let stored: Option<Outage> = preferences::read(&mut write.session, CONNECTION).await?.flatten();
    let Some(mut outage) = stored else { return Ok(()) };
    if !waiting.iter().any(|key| key.starts_with(&outage.start_key())) {
        return Ok(());
    }

    withdraw_start(write, &mut outage, "").await?;
    preferences::set(write, CONNECTION, &Some(outage)).await
}

/// Withdraws the notices about a shop whose failing products have all been removed.
async fn withdraw_removed(
    write: &mut Write,
    shop: &str,
    sites: &BTreeMap<String, Arc<TrackedSite>>,
) -> Result<(), DatabaseError> {
    let failing = list::rows(&mut write.session, ProductSet::FailingAtShop(shop)).await?;
    if failing.iter().any(|row| sites.contains_key(&row.name)) {
        return Ok(());
    }

    let preference = format!("{SHOP_PREFIX}{shop}");
    let Some(mut outages) = preferences::read::<Vec<Outage>>(&mut write.session, &preference).await? else {
        return Ok(());
    };
    for outage in &mut outages {
        withdraw_start(write, outage, shop).await?;
    }
    preferences::set(write, &preference, &outages).await
}

/// Deletes the unsent notices about the start of an outage. Their keys end with a shop and a receiver.
pub(super) async fn withdraw_start(write: &mut Write, outage: &mut Outage, shop: &str) -> Result<(), DatabaseError> {
    let own_shop = format!("{shop:.100}");
    let is_of_all_shops = outage.is_of_all_shops();
    let receiver = |rest: &str| {
        let (shop, hash) = rest.rsplit_once('-')?;
        u32::from_str_radix(hash, 16).ok().filter(|_| is_of_all_shops || shop == own_shop)
    };

    for receiver in outbox::withdraw(write, &format!("{}-", outage.start_key()), receiver).await? {
        outage.withdraw(receiver);
    }
    Ok(())
}

/// Returns `my-shop.example` for the key `unreadable-Access-1790000000000-my-shop.example-0a1b2c3d`.
fn shop_of(key: &str) -> Option<&str> {
    let shop_and_receiver = key.splitn(4, '-').nth(3)?;
    Some(shop_and_receiver.rsplit_once('-')?.0)
}
