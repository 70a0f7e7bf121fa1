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
use crate::sites::runs;
use crate::store::Store;
use crate::watchlist::list::{self, ProductSet};
use crate::watchlist::row;
use crate::write::Write;

/// The outages of a shop are a preference, whose name is this and the shop.
pub(super) const SHOP_PREFIX: &str = "outages:";

/// The preference with the latest loss of the connection.
pub(super) const CONNECTION: &str = "connection_outage";

/// The notices about the start of a problem that have waited since `$1`.
const WAITING: &str = "
    SELECT key FROM mails WHERE state = 'waiting' AND created_at_ms <= $1
    AND (key LIKE 'unreadable-%' OR key LIKE 'question-%' OR key LIKE 'currency-%' OR key LIKE 'unread-%')";

/// The tracked products by their names.
type Sites = BTreeMap<String, Arc<TrackedSite>>;

impl Store {
    /// Withdraws those notices that have waited for `patience`, and that no check would withdraw in time. `sites` are the
    /// tracked products.
    pub async fn withdraw_stale_notices(
        &self,
        token: &Token,
        sites: &Sites,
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
        for key in &keys {
            match key.split_once('-') {
                Some(("currency", _)) => withdraw_currency(&mut write, key, sites).await?,
                Some(("question", _)) => withdraw_question(&mut write, key, sites).await?,
                Some(("unread", _)) => withdraw_unread(&mut write, key).await?,
                _ => withdraw_removed(&mut write, key, sites).await?,
            }
        }
        write.commit().await
    }
}

/// Returns how the keys of the notices about a product's currency begin.
pub(super) fn currency_prefix(name: &str) -> String {
    format!("currency-{name:.100}-")
}

/// Returns how the keys of the questions about a shop's products begin.
pub(super) fn question_prefix(shop: &str) -> String {
    format!("question-{shop:.100}-")
}

/// Withdraws the notice about the currency of a removed product. While the product is tracked, its checks do that.
async fn withdraw_currency(write: &mut Write, key: &str, sites: &Sites) -> Result<(), DatabaseError> {
    if sites.keys().any(|name| key.starts_with(&currency_prefix(name))) {
        return Ok(());
    }
    withdraw(write, key).await
}

/// Withdraws a notice with questions, if none is open at its shop any more.
async fn withdraw_question(write: &mut Write, key: &str, sites: &Sites) -> Result<(), DatabaseError> {
    let shop = sites.values().map(|site| &site.shop).find(|shop| key.starts_with(&question_prefix(shop)));
    // All products of the shop were removed.
    let Some(shop) = shop else { return withdraw(write, key).await };

    let mut asked = list::rows(&mut write.session, ProductSet::AtShop(shop)).await?;
    asked.retain(|row| sites.contains_key(&row.name) && row.summary.has_question());
    if asked.iter().any(|row| row.summary.has_open_question()) {
        return Ok(());
    }

    for site in asked.iter().filter_map(|row| sites.get(&row.name)) {
        let mut product = row::read_or_create(write, site).await?;
        product.forget_question();
        row::save(write, site, &product).await?;
    }
    withdraw(write, key).await
}

/// Withdraws the notice about a site's unread items, if a later run has read all.
async fn withdraw_unread(write: &mut Write, key: &str) -> Result<(), DatabaseError> {
    let Some((site, started_at_ms)) = run_of(key) else { return Ok(()) };
    let Some(runs) = runs::read(&mut write.session, site).await? else { return Ok(()) };
    let is_later = runs.result_started_at_ms > Some(started_at_ms);
    if is_later && runs.result.is_some_and(|result| result.is_good()) {
        withdraw(write, key).await?;
    }
    Ok(())
}

async fn withdraw(write: &mut Write, key: &str) -> Result<(), DatabaseError> {
    outbox::withdraw(write, key, |rest| rest.is_empty().then_some(())).await.map(drop)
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
async fn withdraw_removed(write: &mut Write, key: &str, sites: &Sites) -> Result<(), DatabaseError> {
    let Some(shop) = shop_of(key) else { return Ok(()) };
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

/// Returns the site and the start of the run for the key `unread-my-shop-1790000000000-0`.
fn run_of(key: &str) -> Option<(&str, i64)> {
    let (run, _recipient) = outbox::without_destination(key).strip_prefix("unread-")?.rsplit_once('-')?;
    let (site, started_at_ms) = run.rsplit_once('-')?;
    Some((site, started_at_ms.parse().ok()?))
}
