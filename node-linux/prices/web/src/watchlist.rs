//! Puts tracked products together from their definitions and their rows.

pub(crate) mod verdicts;
pub(crate) mod view_cache;

use std::{any::Any, sync::Arc};

use symphony_prices_model::watchlist::{self, ProductAlert, ProductRow, ProductView};
use symphony_prices_store::{Prices as _, ProductSet};
use symphony_store::{DatabaseError, Store};
use symphony_web::{
    WebState,
    problems::{ProblemEntry, ProblemKind},
};

use crate::{PriceTracker, tracked::Tracked as _, wording::health::product_page};

/// Most histories that are read at once.
const HISTORIES_MAX: usize = 100;

/// Some tracked products.
pub(crate) struct Products {
    pub(crate) views: Vec<Arc<ProductView>>,
    /// The database's time, by which their health was told.
    pub(crate) now_ms: i64,
}

/// Returns all tracked products, by their names.
pub(crate) async fn all(web: &WebState) -> Result<Products, DatabaseError> {
    let now_ms = web.database.now_ms().await?;
    let defined = web.definitions.current().await?;
    // Under another application, no view is kept.
    let tracker = (&*web.application as &dyn Any).downcast_ref::<PriceTracker>();
    let cache = tracker.map(|tracker| tracker.views.clone()).unwrap_or_default();
    let views = Box::pin(cache.read(&web.database, &defined, now_ms)).await?;
    Ok(Products { views, now_ms })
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

/// Returns an entry of the list of problems for each product that needs a person.
pub(crate) async fn problems(web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let entries = with_problems(web).await?.into_iter().filter_map(|product| {
        let problem = product.problem?;
        Some(ProblemEntry {
            kind: ProblemKind::Managed,
            title: format!("{} ({})", product.title, product.shop),
            cause: problem.text,
            remedy: problem.remedy,
            page: product_page(&product.name),
            count: 1,
            since_ms: None,
            detail: None,
        })
    });
    Ok(entries.collect())
}

/// Returns the products of a set that is smaller than [`ProductSet::All`].
async fn read(web: &WebState, set: ProductSet<'_>, now_ms: i64) -> Result<Vec<ProductView>, DatabaseError> {
    let defined = web.definitions.current().await?;
    let watches = web.database.prices().usual_watches().await?;
    let mut rows = web.database.prices().product_rows(set).await?;
    derive_recent_prices(&web.database, &mut rows).await?;

    // A product that was just added may have no row yet.
    if let ProductSet::Named(name) = set
        && rows.is_empty()
    {
        rows.push(ProductRow { name: name.to_owned(), ..ProductRow::default() });
    }
    let view = |row: ProductRow| {
        let site = defined.product(&row.name)?;
        let alert = ProductAlert::new(defined.rules.owned_by(&site.name), watches.get(&site.name));
        Some(ProductView::new(site, row, alert, now_ms))
    };
    Ok(rows.into_iter().filter_map(view).collect())
}

/// Completes the rows that an earlier release has written, or whose history was edited since their last check.
async fn derive_recent_prices(database: &Store, rows: &mut [ProductRow]) -> Result<(), DatabaseError> {
    let mut lacking: Vec<_> = rows.iter_mut().filter(|row| row.lacks_recent_prices()).collect();
    for rows in lacking.chunks_mut(HISTORIES_MAX) {
        let names: Vec<_> = rows.iter().map(|row| row.name.as_str()).collect();
        let histories = database.prices().product_histories(&names).await?;
        for row in rows {
            if let Some(history) = histories.get(&row.name) {
                row.derive_recent_prices(history);
            }
        }
    }
    Ok(())
}
