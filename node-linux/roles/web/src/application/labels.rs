//! Replaces the generated names of managed sites by what people know.

use std::collections::HashMap;

use symphony_model::{change::Change, item::Item};

/// The labels of the sites that are or were managed, by their names.
#[derive(Default)]
pub struct Labels(pub HashMap<String, Label>);

/// What people know a managed site by.
pub struct Label {
    /// Takes the place of the site's name.
    pub name: String,
    /// Takes the place of the titles of its items.
    pub title: Option<String>,
}

impl Labels {
    /// Returns the name by which people know a managed site; none for another site.
    pub fn name(&self, site: &str) -> Option<&str> {
        self.0.get(site).map(|label| label.name.as_str())
    }

    /// Returns the sites whose names their users have chosen or know.
    pub(crate) fn other_sites(&self, sites: &[String]) -> Vec<String> {
        sites.iter().filter(|site| !self.0.contains_key(*site)).cloned().collect()
    }

    pub(crate) fn apply_to_site(&self, site: &mut String) {
        if let Some(name) = self.name(site) {
            name.clone_into(site);
        }
    }

    pub(crate) fn apply_to_item(&self, item: &mut Item) {
        self.apply(&mut item.site, &mut item.title);
    }

    pub(crate) fn apply_to_changes(&self, changes: &mut [Change]) {
        for Change { site, values, .. } in changes {
            // A change of the title must show the item's new title, so the user's own title does not replace it.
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
        if let Some(own_title) = self.0.get(site).and_then(|label| label.title.as_ref()) {
            title.clone_from(own_title);
        }
        self.apply_to_site(site);
    }
}
