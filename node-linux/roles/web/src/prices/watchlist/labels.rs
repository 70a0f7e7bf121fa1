//! Replaces the generated names of tracked products by what people know: the shop, and their own title.

use std::collections::HashMap;

use symphony_model::{change::Change, item::Item};
use symphony_store::{DatabaseError, ProductLabel, Store};

/// The labels of products that are or were tracked.
pub(crate) struct Labels(HashMap<String, ProductLabel>);

impl Labels {
    pub(crate) async fn read(database: &Store) -> Result<Self, DatabaseError> {
        database.product_labels().await.map(Self)
    }

    /// Reads only the labels of some sites.
    pub(crate) async fn read_some(database: &Store, sites: &[&str]) -> Result<Self, DatabaseError> {
        database.labels_of_products(sites).await.map(Self)
    }

    /// Returns the shop of a product's site; none for another site.
    pub(crate) fn shop(&self, site: &str) -> Option<&str> {
        self.0.get(site).map(|label| label.shop.as_str())
    }

    /// Returns the sites whose names their users have chosen or know.
    pub(crate) fn other_sites(&self, sites: &[String]) -> Vec<String> {
        sites.iter().filter(|site| !self.0.contains_key(*site)).cloned().collect()
    }

    pub(crate) fn apply_to_site(&self, site: &mut String) {
        if let Some(shop) = self.shop(site) {
            shop.clone_into(site);
        }
    }

    pub(crate) fn apply_to_item(&self, item: &mut Item) {
        self.apply(&mut item.site, &mut item.title);
    }

    pub(crate) fn apply_to_changes(&self, changes: &mut [Change]) {
        for Change { site, values, .. } in changes {
            // A change of the title must show the shop's new title, so the user's own title does not replace it.
            if values.old_title.is_some() {
                self.apply_to_site(site);
            } else {
                self.apply(site, &mut values.title);
            }
            for offer in values.undercuts.iter_mut().chain(&mut values.undercut_by) {
                self.apply_to_site(&mut offer.site);
            }
        }
    }

    fn apply(&self, site: &mut String, title: &mut String) {
        if let Some(own_title) = self.0.get(site).and_then(|label| label.own_title.as_ref()) {
            title.clone_from(own_title);
        }
        self.apply_to_site(site);
    }
}
