//! The way of a tracked product's check through the leader: its grant, its result, and the release of its alerts.

use std::{any::Any, sync::Arc};

use async_trait::async_trait;
use symphony_model::{definition::Definition, records::Token, run::RunMessage, work::Grant};
use symphony_notify::Notices;
use symphony_prices_model::watchlist::TrackedSite;
use symphony_prices_store::{Prices as _, ProductLabel, ProductRun, Products};
use symphony_store::{DatabaseError, Deferred, ManagedResult, Store};
use symphony_web::{
    WebState,
    application::{Label, Labels, SiteManager},
    definitions::Defined,
};

use crate::{PriceTracker, tracked::Tracked as _, wording::health::ProductNotices};

#[async_trait]
impl SiteManager for PriceTracker {
    fn manage(&self, site: &Definition) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(Arc::new(TrackedSite::from_definition(site)?))
    }

    async fn complete_grants(
        &self,
        database: &Store,
        token: &Token,
        defined: &Arc<Defined>,
        grants: &mut [Grant],
        now_ms: i64,
    ) -> Result<(), DatabaseError> {
        let tracked: Vec<_> = grants.iter().filter_map(|grant| defined.product(&grant.site.name)).collect();
        let mut expected = database.prices().expected_products(token, &tracked).await?;

        let mut cadences = self.cadences.lock().await;
        cadences.follow(defined);
        for grant in grants {
            let Some(site) = defined.product(&grant.site.name) else { continue };
            grant.expectation = expected.remove(&site.name);
            grant.cadence = Some(cadences.get(database, token, &site.shop, now_ms).await?);
        }
        Ok(())
    }

    async fn keep_picture(
        &self,
        web: &WebState,
        token: &Token,
        site: &str,
        source: &str,
        picture: Option<&str>,
    ) -> Result<(), DatabaseError> {
        match web.definitions.current().await?.product(site) {
            Some(product) => web.database.prices().keep_product_picture(token, product, source, picture).await,
            None => Ok(()),
        }
    }

    fn result<'a>(
        &self,
        message: &'a RunMessage,
        defined: &'a Defined,
        notices: Notices,
    ) -> Option<Box<dyn ManagedResult + 'a>> {
        let result = message.result.as_ref()?;
        let site = defined.product(defined.present_name(&message.site))?;
        Some(Box::new(ProductRun { message, result, site, products: products(defined, notices) }))
    }

    async fn release(&self, web: &WebState, token: &Token, deferred: &Deferred) -> Result<(), DatabaseError> {
        if deferred.is_empty() && !web.database.prices().has_waiting_questions().await? {
            return Ok(());
        }
        let defined = web.definitions.current().await?;
        web.database.prices().release_ended_rounds(token, deferred, &products(&defined, web.alerting.notices())).await
    }

    async fn labels(&self, database: &Store, sites: Option<&[&str]>) -> Result<Labels, DatabaseError> {
        let stored = match sites {
            Some(sites) => database.prices().labels_of_products(sites).await?,
            None => database.prices().product_labels().await?,
        };
        let label = |(site, ProductLabel { shop, own_title, .. })| (site, Label { name: shop, title: own_title });
        Ok(Labels(stored.into_iter().map(label).collect()))
    }
}

/// Returns the tracked products, with the wording of their notices.
fn products(defined: &Defined, notices: Notices) -> Products<'_> {
    let notices = ProductNotices(notices);
    Products {
        sites: defined.products(),
        rules: &defined.rules,
        word: Arc::new(move |notice, product, others| notices.product_health(notice, product, others)),
    }
}
