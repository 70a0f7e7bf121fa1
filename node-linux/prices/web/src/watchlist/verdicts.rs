//! Finds the tracked product that a change is about, so that its mail has the verdict of the product's page.

use std::{collections::HashMap, sync::Arc};

use symphony_model::{change::Change, page_url};
use symphony_prices_model::watchlist::{PriceVerdict, ProductView};
use symphony_store::DatabaseError;
use symphony_web::WebState;
use url::Url;

use crate::{tracked::Tracked as _, watchlist};

/// All tracked products.
#[derive(Default)]
pub(crate) struct Verdicts {
    by_name: HashMap<String, Arc<ProductView>>,
    /// The names, by the [`page`] of each product.
    by_page: HashMap<String, Vec<String>>,
}

impl Verdicts {
    pub(crate) async fn read(web: &WebState) -> Result<Self, DatabaseError> {
        let mut verdicts = Self::default();
        if !web.definitions.current().await?.has_products() {
            return Ok(verdicts);
        }
        for product in watchlist::all(web).await?.views {
            for page in product.item_url.iter().chain([&product.url]).filter_map(|url| page(url)) {
                verdicts.by_page.entry(page).or_default().push(product.name.clone());
            }
            verdicts.by_name.insert(product.name.clone(), product);
        }
        Ok(verdicts)
    }

    /// Returns the verdict on a change of a product's own site, or of another site that reads its page.
    pub(crate) fn after(&self, change: &Change) -> Option<PriceVerdict> {
        if let Some(product) = self.by_name.get(&change.site) {
            return product.verdict_after(change);
        }
        let names = self.by_page.get(&page(&change.values.url)?)?;
        names.iter().find_map(|name| self.by_name.get(name)?.verdict_after(change))
    }
}

/// Returns a URL without its query, which may name a variant in several ways. The title tells the variant.
fn page(url: &str) -> Option<String> {
    let mut url = Url::parse(url).ok()?;
    url.set_query(None);
    Some(page_url::key(&url))
}
