//! The tracker's part in each batch of items.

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
use symphony_store::{DatabaseError, Extension, ItemCodes, SourceEvent, query::row, write::Write};
use tokio::sync::Mutex;

use crate::{
    alerts, follow,
    products::{comparison::CachedOffers, matching},
};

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

    async fn follow(&self, write: &mut Write, event: SourceEvent<'_>) -> Result<(), DatabaseError> {
        follow::follow(write, event).await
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
