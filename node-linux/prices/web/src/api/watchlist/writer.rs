//! Writes the site, the rule and the row of tracked products, on the leader.

use std::sync::Arc;

use serde_json::{Map, Value, json};
use symphony_adapters::http::Problem;
use symphony_config::definition::{checked, hide_secrets};
use symphony_model::{
    definition::{Catalog, Kind, Refusal, SiteTable},
    records::Token,
};
use symphony_prices_model::watchlist::{ProductView, TrackedProduct, TrackedSite};
use symphony_prices_store::{Prices as _, ProductEdit};
use symphony_routes::problem::read_failed;
use symphony_web::{
    WebState,
    api::{authority, definitions::refused, failure},
    definitions::Defined,
};

use crate::{tracked::Tracked as _, watchlist};

/// One request's access to the database.
pub(super) struct Writer<'a> {
    web: &'a WebState,
    fence: Token,
    defined: Arc<Defined>,
}

type ProductChange<'a> = dyn Fn(&TrackedProduct<'_>, &mut Catalog) -> Result<(), Refusal> + Sync + 'a;

/// Returns a tracked product, or 404.
pub(super) async fn product(web: &WebState, name: &str) -> Result<ProductView, Problem> {
    watchlist::one(web, name).await.map_err(|error| read_failed(&error))?.ok_or_else(|| not_tracked(name))
}

impl<'a> Writer<'a> {
    pub(super) async fn new(web: &'a WebState) -> Result<Self, Problem> {
        let fence = authority::leading(&web.leadership.current())?;
        let defined = web.definitions.current().await.map_err(|error| failure::write_failed(web, &fence, &error))?;
        Ok(Self { web, fence, defined })
    }

    pub(super) fn tracked(&self, name: &str) -> Result<TrackedProduct<'_>, Problem> {
        self.defined.tracked(name).ok_or_else(|| not_tracked(name))
    }

    pub(super) fn check(&self, kind: Kind, table: impl Into<Map<String, Value>>) -> Result<Value, Problem> {
        checked(kind, table.into(), &Value::Null, &self.web.config).map_err(Problem::from)
    }

    /// Checks the next settings of a product's site. Its secrets do not follow it to another host.
    pub(super) fn check_site(&self, product: &TrackedProduct<'_>, settings: &SiteTable) -> Result<Value, Problem> {
        let mut hidden = json!(settings);
        hide_secrets(&mut hidden);
        checked(Kind::Site, SiteTable::from(&hidden).into(), &json!(product.settings), &self.web.config)
            .map_err(Problem::from)
    }

    /// Returns the product that has an address with this key.
    pub(super) fn product_at(&self, url_key: &str) -> Option<&TrackedSite> {
        self.defined.products().values().find(|site| site.url_key == url_key)
    }

    /// Changes the definitions of each product in one transaction. After a refusal, none has changed.
    pub(super) async fn change(
        &self,
        products: &[TrackedProduct<'_>],
        change: &ProductChange<'_>,
    ) -> Result<(), Problem> {
        let keys = products.iter().flat_map(TrackedProduct::keys).collect();
        let change_all = |catalog: &mut Catalog| products.iter().try_for_each(|product| change(product, catalog));
        let decision = Box::pin(self.web.database.edit_catalog(&self.fence, keys, &[], change_all)).await;
        decision.map_err(|error| failure::write_failed(self.web, &self.fence, &error))?.map_err(|refusal| match refusal
        {
            Refusal::Changed(text) => refused(Refusal::Conflict(text)),
            other => refused(other),
        })
    }

    pub(super) async fn edit(&self, edits: &[(&TrackedSite, ProductEdit)]) -> Result<(), Problem> {
        let edited = Box::pin(self.web.database.prices().edit_products(&self.fence, edits)).await;
        edited.map_err(|error| failure::write_failed(self.web, &self.fence, &error))
    }
}

fn not_tracked(name: &str) -> Problem {
    Problem::not_found(format!("no tracked product is called {name:?}; it may have been removed"))
}
