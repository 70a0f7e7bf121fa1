//! Writes the site, the rule and the row of tracked products, on the leader.

use std::sync::Arc;

use serde_json::{Map, Value};
use symphony_config::definition::checked;
use symphony_model::{
    definition::{Catalog, Expected, Kind, Refusal},
    records::Token,
    watchlist::{ProductView, TrackedSite},
};
use symphony_pipeline::problem::read_failed;
use symphony_protocols::http::Problem;
use symphony_store::ProductEdit;

use crate::{
    WebState,
    api::{authority, definitions::refused, failure},
    definitions::Defined,
    watchlist,
};

/// One request's access to the database.
pub(super) struct Writer<'a> {
    web: &'a WebState,
    fence: Token,
    pub(super) defined: Arc<Defined>,
}

/// Checked settings that replace a certain version of a definition.
pub(super) struct NewSettings {
    pub(super) name: String,
    pub(super) settings: Value,
    pub(super) expected: Expected,
}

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

    pub(super) fn site(&self, name: &str) -> Result<&TrackedSite, Problem> {
        self.defined.product(name).ok_or_else(|| not_tracked(name))
    }

    /// Returns the settings of a product's site with some other values. Null removes a key.
    pub(super) fn site_with(&self, product: &TrackedSite, values: Map<String, Value>) -> Result<NewSettings, Problem> {
        let site = self.defined.site(&product.id).ok_or_else(|| not_tracked(&product.name))?;
        let mut keys = site.settings.as_object().cloned().unwrap_or_default();
        keys.extend(values);
        let settings = self.check(Kind::Site, keys)?;
        Ok(NewSettings { name: site.name.clone(), settings, expected: Expected::Version(site.version) })
    }

    pub(super) fn check(&self, kind: Kind, keys: Map<String, Value>) -> Result<Value, Problem> {
        checked(kind, keys, &Value::Null, &self.web.config).map_err(Problem::unprocessable)
    }

    /// Stores settings in one transaction.
    pub(super) async fn put(&self, kind: Kind, all: &[NewSettings]) -> Result<(), Problem> {
        let names: Vec<_> = all.iter().map(|new| new.name.as_str()).collect();
        let put = |catalog: &mut Catalog, name: &str| match all.iter().find(|new| new.name == name) {
            Some(new) => catalog.put(kind, name, new.settings.clone(), new.expected).map(drop),
            None => Ok(()),
        };
        self.change(kind, &names, &put).await
    }

    /// Changes each of some definitions in one transaction. After a refusal, none has changed.
    pub(super) async fn change(
        &self,
        kind: Kind,
        names: &[&str],
        change: &(dyn Fn(&mut Catalog, &str) -> Result<(), Refusal> + Sync),
    ) -> Result<(), Problem> {
        if names.is_empty() {
            return Ok(());
        }
        let change_all = |catalog: &mut Catalog| names.iter().try_for_each(|name| change(catalog, name));
        let decision = Box::pin(self.web.database.edit_definitions(&self.fence, kind, names, change_all)).await;
        decision.map_err(|error| failure::write_failed(self.web, &self.fence, &error))?.map_err(|refusal| match refusal
        {
            Refusal::Changed(text) => refused(Refusal::Conflict(text)),
            other => refused(other),
        })
    }

    pub(super) async fn edit(&self, edits: &[(&TrackedSite, ProductEdit)]) -> Result<(), Problem> {
        let edited = Box::pin(self.web.database.edit_products(&self.fence, edits)).await;
        edited.map_err(|error| failure::write_failed(self.web, &self.fence, &error))
    }
}

fn not_tracked(name: &str) -> Problem {
    Problem::not_found(format!("no tracked product is called {name:?}; it may have been removed"))
}
