//! Finds the tracked products among the definitions. Each is a managed site of the pipeline.

use symphony_prices_model::watchlist::{TrackedProduct, TrackedSite};
use symphony_prices_store::TrackedSites;
use symphony_web::definitions::{Defined, DefinedSite};

/// The definitions, as the tracker sees them.
pub(crate) trait Tracked {
    /// Returns the sites that are tracked products.
    fn products(&self) -> TrackedSites<'_>;

    /// Returns the tracked product with this name, with the definitions that it owns.
    fn tracked(&self, name: &str) -> Option<TrackedProduct<'_>>;

    /// Returns the tracked product with this name.
    fn product(&self, name: &str) -> Option<&TrackedSite> {
        self.products().get(name)
    }

    fn has_products(&self) -> bool {
        !self.products().0.is_empty()
    }
}

impl Tracked for Defined {
    fn products(&self) -> TrackedSites<'_> {
        TrackedSites(&self.managed)
    }

    fn tracked(&self, name: &str) -> Option<TrackedProduct<'_>> {
        let site = self.product(name)?;
        let DefinedSite { settings, version, .. } = self.site(&site.id)?;
        Some(TrackedProduct { site, settings, version: *version, rule: self.own_rule(name) })
    }
}
