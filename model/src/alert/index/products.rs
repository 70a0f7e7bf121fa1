//! What [`Rules`] know about tracked products and rivals.

use super::Rules;
use crate::alert::{Limit, Rule, Watch};

impl Rules {
    /// Adds the names of the sites that are tracked products.
    #[must_use]
    pub fn with_products(self, names: impl IntoIterator<Item = String>) -> Self {
        Self { products: names.into_iter().collect(), ..self }
    }

    /// Returns the rule of a watch for an item of this site. The watchlist shows the limit of a tracked product's watch as a
    /// target, which a price at the limit has reached.
    pub(crate) fn of_watch(&self, watch: &Watch, site: &str) -> Rule {
        let mut rule = Rule::from(watch);
        if self.products.contains(site) {
            rule.price_below = rule.price_below.as_ref().map(Limit::inclusive);
        }
        rule
    }

    /// Returns the alert of the tracked product with this name, unless it is paused.
    pub fn product_alert(&self, site: &str) -> Option<&Rule> {
        self.by_site.get(site)?.iter().filter_map(|place| self.all.get(*place)).find(|rule| rule.is_product_alert())
    }

    /// Returns whether the `cheaper_than` of a rule names this site.
    pub(crate) fn compare_with(&self, site: &str) -> bool {
        self.rivals.contains(site)
    }
}
