//! Withdraws the notices about products that still wait in the outbox, and whose problem is over or may be.

use std::time::Duration;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    notice::{KeyName, NoticeKey, Subject},
    records::Token,
};
use symphony_prices_model::watchlist::Outage;
use symphony_store::{changes::history, notices::lifecycle, preferences, sites::runs, write::Write};

use crate::{
    PriceStore, TrackedSites,
    watchlist::{
        list::{self, ProductSet},
        row,
    },
};

/// The outages of a shop are a preference, whose name is this and the shop.
pub(super) const SHOP_PREFIX: &str = "outages:";

/// The preference with the latest loss of the connection.
pub(super) const CONNECTION: &str = "connection_outage";

/// The first notices about products and items that have waited since `$1`. Without a mail server, many other mails wait.
const WAITING: &str = "
    SELECT key FROM mails WHERE state = 'waiting' AND created_at_ms <= $1
    AND (key LIKE 'unreadable-%' OR key LIKE 'question-%' OR key LIKE 'currency-%' OR key LIKE 'unread-%')";

impl PriceStore<'_> {
    /// Withdraws those notices that have waited for `patience`, and that no check would withdraw in time. `sites` are the
    /// tracked products.
    pub async fn withdraw_stale_notices(
        self,
        token: &Token,
        sites: TrackedSites<'_>,
        patience: Duration,
    ) -> Result<(), DatabaseError> {
        let since_ms = self.now_ms().await?.saturating_sub(i64::try_from(patience.as_millis()).unwrap_or(i64::MAX));
        let keys: Vec<String> = self.read(WAITING, &[&since_ms]).await?.column()?;
        let keys: Vec<NoticeKey> = keys.iter().filter_map(|key| key.parse().ok()).collect();
        if keys.is_empty() {
            return Ok(());
        }

        let mut write = self.write(token).await?;
        // Checks hold this lock while they change outages.
        history::lock(&mut write).await?;
        withdraw_disconnection(&mut write, &keys).await?;
        for key in &keys {
            match &key.subject {
                Subject::Outage { shop, .. } => withdraw_removed(&mut write, shop.as_str(), sites).await?,
                Subject::Currency { site: product, .. } => withdraw_currency(&mut write, key, product, sites).await?,
                Subject::Question { shop } => withdraw_question(&mut write, key, shop, sites).await?,
                Subject::UnreadItems { site, .. } => withdraw_unread(&mut write, key, site.as_str()).await?,
                // These subjects withdraw their notices in time, or never.
                Subject::Site { .. }
                | Subject::Link { .. }
                | Subject::Overdue
                | Subject::MutedLimits
                | Subject::List { .. } => {}
            }
        }
        write.commit().await
    }
}

/// Withdraws the notice about the currency of a removed product. While the product is tracked, its checks do that.
async fn withdraw_currency(
    write: &mut Write,
    key: &NoticeKey,
    product: &KeyName,
    sites: TrackedSites<'_>,
) -> Result<(), DatabaseError> {
    if sites.values().any(|site| KeyName::new(&site.name) == *product) {
        return Ok(());
    }
    lifecycle::withdraw_key(write, key).await
}

/// Withdraws a notice with questions, if none is open at its shop any more.
async fn withdraw_question(
    write: &mut Write,
    key: &NoticeKey,
    shop: &KeyName,
    sites: TrackedSites<'_>,
) -> Result<(), DatabaseError> {
    let shop = sites.values().map(|site| &site.shop).find(|name| KeyName::new(name) == *shop);
    // All products of the shop were removed.
    let Some(shop) = shop else { return lifecycle::withdraw_key(write, key).await };

    let mut asked = list::rows(&mut write.session, ProductSet::AtShop(shop)).await?;
    asked.retain(|row| sites.get(&row.name).is_some() && row.summary.has_question());
    if asked.iter().any(|row| row.summary.has_open_question()) {
        return Ok(());
    }

    for site in asked.iter().filter_map(|row| sites.get(&row.name)) {
        let mut product = row::read_or_create(write, site).await?;
        product.forget_question();
        row::save(write, site, &product).await?;
    }
    lifecycle::withdraw_key(write, key).await
}

/// Withdraws the notice about a site's unread items, if a later run has read all.
async fn withdraw_unread(write: &mut Write, key: &NoticeKey, site: &str) -> Result<(), DatabaseError> {
    let Some(runs) = runs::read(&mut write.session, site).await? else { return Ok(()) };
    let is_later = runs.result_started_at_ms > Some(key.at_ms);
    if is_later && runs.result.is_some_and(|result| result.is_good()) {
        lifecycle::withdraw_key(write, key).await?;
    }
    Ok(())
}

/// Withdraws the notice about the lost connection, if it is among the `waiting` ones. It probably needs that same connection,
/// and would arrive when all works again. The next failed check adds it anew.
async fn withdraw_disconnection(write: &mut Write, waiting: &[NoticeKey]) -> Result<(), DatabaseError> {
    let stored: Option<Outage> = preferences::read(&mut write.session, CONNECTION).await?.flatten();
    let Some(mut outage) = stored else { return Ok(()) };
    if !waiting.iter().any(|key| outage.id().has_key(key)) {
        return Ok(());
    }

    withdraw_outage(write, &mut outage, "").await?;
    preferences::set(write, CONNECTION, &Some(outage)).await
}

/// Withdraws the notices about a shop whose failing products have all been removed.
async fn withdraw_removed(write: &mut Write, shop: &str, sites: TrackedSites<'_>) -> Result<(), DatabaseError> {
    let failing = list::rows(&mut write.session, ProductSet::FailingAtShop(shop)).await?;
    if failing.iter().any(|row| sites.get(&row.name).is_some()) {
        return Ok(());
    }

    let preference = format!("{SHOP_PREFIX}{shop}");
    let Some(mut outages) = preferences::read::<Vec<Outage>>(&mut write.session, &preference).await? else {
        return Ok(());
    };
    for outage in &mut outages {
        withdraw_outage(write, outage, shop).await?;
    }
    preferences::set(write, &preference, &outages).await
}

/// Deletes the unsent first notices about an outage of `shop`, and notes in the outage who has not had one.
pub(super) async fn withdraw_outage(write: &mut Write, outage: &mut Outage, shop: &str) -> Result<(), DatabaseError> {
    let id = outage.id();
    let subject = id.subject(shop);
    // The check of any shop may have caused the notice about the connection.
    let is_of_all_shops = outage.is_of_all_shops();
    let is_own = |key: &NoticeKey| id.has_key(key) && (is_of_all_shops || key.subject == subject);

    let withdrawn = lifecycle::delete_unsent(write, &subject, is_own).await?;
    for watcher in withdrawn.iter().filter_map(|key| key.receiver.watcher()) {
        outage.withdraw(watcher);
    }
    Ok(())
}
