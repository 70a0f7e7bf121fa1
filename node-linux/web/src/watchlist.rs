//! Puts tracked products together from their definitions and their rows.

pub(crate) mod labels;
pub(crate) mod verdicts;

use std::{collections::HashMap, mem};

use symphony_model::watchlist::{self, ProductAlert, ProductRow, ProductView, TrackedSite};
use symphony_store::{DatabaseError, ProductSet};

use crate::WebState;

/// Most histories that are read at once.
const HISTORIES_MAX: usize = 100;

/// Some tracked products.
pub(crate) struct Products {
    pub(crate) views: Vec<ProductView>,
    /// The database's time, by which their health was told.
    pub(crate) now_ms: i64,
}

/// Returns all tracked products, by their names.
pub(crate) async fn all(web: &WebState) -> Result<Products, DatabaseError> {
    let now_ms = web.database.now_ms().await?;
    Ok(Products { views: Box::pin(read(web, ProductSet::All, now_ms)).await?, now_ms })
}

/// Returns a tracked product.
pub(crate) async fn one(web: &WebState, name: &str) -> Result<Option<ProductView>, DatabaseError> {
    let now_ms = web.database.now_ms().await?;
    Ok(Box::pin(read(web, ProductSet::Named(name), now_ms)).await?.pop())
}

/// Returns the products that need a person, without reading the others.
pub(crate) async fn with_problems(web: &WebState) -> Result<Vec<ProductView>, DatabaseError> {
    if !web.definitions.current().await?.has_products() {
        return Ok(Vec::new());
    }
    let now_ms = web.database.now_ms().await?;
    let mut products = Box::pin(read(web, ProductSet::Suspect(now_ms), now_ms)).await?;
    products.retain(|product| product.problem.is_some());
    watchlist::sort(&mut products);
    Ok(products)
}

async fn read(web: &WebState, set: ProductSet<'_>, now_ms: i64) -> Result<Vec<ProductView>, DatabaseError> {
    let defined = web.definitions.current().await?;
    let watches = web.database.usual_watches().await?;
    let mut rows = web.database.product_rows(set).await?;
    derive_recent_prices(web, &mut rows).await?;

    // A product that was just added may have no row yet.
    let sites: Vec<&TrackedSite> = match set {
        ProductSet::All => defined.products.values().map(|site| &**site).collect(),
        ProductSet::Named(name) => Vec::from_iter(defined.product(name)),
        _ => rows.iter().filter_map(|row| defined.product(&row.name)).collect(),
    };
    let mut rows: HashMap<_, _> = rows.iter_mut().map(|row| (mem::take(&mut row.name), row)).collect();
    let view = |site: &TrackedSite| {
        let alert = ProductAlert::new(defined.rules.product_alert(&site.name), watches.get(&site.name));
        ProductView::new(site, rows.remove(&site.name).map(mem::take).unwrap_or_default(), alert, now_ms)
    };
    Ok(sites.into_iter().map(view).collect())
}

/// Completes the rows that an earlier release has written, or whose history was edited since their last check.
async fn derive_recent_prices(web: &WebState, rows: &mut [ProductRow]) -> Result<(), DatabaseError> {
    let mut lacking: Vec<_> = rows.iter_mut().filter(|row| row.lacks_recent_prices()).collect();
    for rows in lacking.chunks_mut(HISTORIES_MAX) {
        let names: Vec<_> = rows.iter().map(|row| row.name.as_str()).collect();
        let histories = web.database.product_histories(&names).await?;
        for row in rows {
            if let Some(history) = histories.get(&row.name) {
                row.derive_recent_prices(history);
            }
        }
    }
    Ok(())
}
