//! The tracker's part in the transactions of the store.

use std::sync::Arc;

use async_trait::async_trait;
use symphony_model::{
    alert::Rules,
    change::Change,
    gtin,
    health::SiteChecks,
    item::Item,
    update::{Observer, Raised, Update},
};
use symphony_prices_model::{
    alerts::{PriceObserver, rank_and_defer},
    matching::mpn,
    watchlist::ProductSummary,
};
use symphony_store::{DatabaseError, Extension, ItemCodes, query::row, write::Write};
use tokio::sync::Mutex;

use crate::{
    alerts,
    products::{comparison::CachedOffers, matching},
};

/// These give the rows of the site `$1` the name `$2`.
const RENAME: [&str; 4] = [
    "DELETE FROM tracked_products WHERE name = $2 AND name <> $1",
    "UPDATE tracked_products SET name = $2 WHERE name = $1",
    "DELETE FROM product_pictures WHERE name = $2 AND name <> $1",
    "UPDATE product_pictures SET name = $2 WHERE name = $1",
];

/// Deletes what the removed site `$1` does not need if it is added again.
const REMOVE: &str = "DELETE FROM product_pictures WHERE name = $1";

/// Deletes the row of the site `$1` that repeats its items. It gets a new one with its next run.
const ERASE: &str = "DELETE FROM tracked_products WHERE name = $1";

const ERASE_MATCHES: &str =
    "DELETE FROM matches WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// Makes a store compare offers, and raise the alerts about price and stock.
#[derive(Default)]
pub struct PriceExtension {
    pub(crate) offers: Arc<Mutex<Option<CachedOffers>>>,
}

#[async_trait]
impl Extension for PriceExtension {
    fn observer(&self) -> Box<dyn Observer> {
        Box::new(PriceObserver::default())
    }

    async fn before_changes(
        &self,
        write: &mut Write,
        update: &mut Update<'_>,
        coming: &[&Item],
    ) -> Result<(), DatabaseError> {
        let offers = matching::offers(&mut write.session, coming, update).await?;
        update.observer = Box::new(PriceObserver { offers });
        Ok(())
    }

    fn codes(&self, item: &Item) -> ItemCodes {
        ItemCodes { gtin: gtin::from_item(item), mpn: mpn(item) }
    }

    async fn after_changes(
        &self,
        write: &mut Write,
        alerts: &mut Vec<Raised>,
        changes: &[Change],
        rules: &Rules,
    ) -> Result<(), DatabaseError> {
        rank_and_defer(alerts, changes, rules);
        alerts::drop_other_variants(write, alerts, changes).await?;
        alerts::drop_repeats(write, alerts, changes).await
    }

    async fn rename_source(&self, write: &mut Write, old: &str, new: &str) -> Result<(), DatabaseError> {
        for statement in RENAME {
            write.session.run(statement, &[&old, &new]).await?;
        }
        Ok(())
    }

    async fn remove_source(&self, write: &mut Write, name: &str) -> Result<(), DatabaseError> {
        write.session.run(REMOVE, &[&name]).await.map(drop)
    }

    async fn erase_source(&self, write: &mut Write, name: &str) -> Result<(), DatabaseError> {
        write.session.run(ERASE, &[&name]).await?;
        self.remove_source(write, name).await
    }

    async fn erase_items(&self, write: &mut Write, keys: &str) -> Result<(), DatabaseError> {
        write.session.run(ERASE_MATCHES, &[&keys]).await.map(drop)
    }

    fn managed_sites(&self) -> &'static str {
        "tracked_products"
    }

    fn checks(&self, summary: &str) -> Result<Option<SiteChecks>, DatabaseError> {
        row::parse(summary).map(|summary: ProductSummary| Some(summary.checks()))
    }

    /// Offers that are in use stay. The next comparison reads the others again.
    fn free_memory(&self) {
        self.offers.try_lock().into_iter().for_each(|mut cached| *cached = None);
    }
}
