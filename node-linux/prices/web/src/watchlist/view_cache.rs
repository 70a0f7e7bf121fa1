//! Keeps the views of all products between requests, because parsing their rows is most of the work of a list.
//!
//! Each request still reads every row. A view is used again only if all that it was made from is the same.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use symphony_model::alert::Watch;
use symphony_prices_model::watchlist::{ProductAlert, ProductRow, ProductView, TrackedSite};
use symphony_prices_store::{Prices as _, ProductTexts};
use symphony_store::{DatabaseError, Store};
use symphony_web::definitions::Defined;
use tokio::sync::Mutex;

use super::derive_recent_prices;
use crate::tracked::Tracked as _;

/// The views of the latest list. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct ViewCache(Arc<Mutex<Cached>>);

#[derive(Default)]
struct Cached {
    /// The sites and rules from which the views were made. Only the address is compared; the `Weak` keeps it from being
    /// reused.
    defined: Weak<Defined>,
    /// By the names of the products.
    entries: HashMap<String, Entry>,
}

/// A view, and what it was made from.
struct Entry {
    /// The stored row. None if the view also depends on the history, or if there is no row.
    text: Option<Box<str>>,
    row: ProductRow,
    watch: Option<Watch>,
    view: Arc<ProductView>,
}

impl ViewCache {
    /// Returns the views of all products, by their names.
    pub(super) async fn read(
        &self,
        database: &Store,
        defined: &Arc<Defined>,
        now_ms: i64,
    ) -> Result<Vec<Arc<ProductView>>, DatabaseError> {
        let watches = database.prices().usual_watches().await?;
        let texts = database.prices().product_texts().await?;
        let texts: HashMap<_, _> = texts.iter().collect();

        let mut cached = self.0.lock().await;
        if cached.defined.as_ptr() != Arc::as_ptr(defined) {
            *cached = Cached { defined: Arc::downgrade(defined), entries: HashMap::new() };
        }

        let mut views = Vec::with_capacity(defined.managed.len());
        let mut outdated = Vec::new();
        for site in defined.products().values() {
            let name = &site.name;
            let text = texts.get(name.as_str()).copied();
            match cached.entries.get(name) {
                Some(entry) if entry.is_valid(site, text, watches.get(name), now_ms) => views.push(entry.view.clone()),
                _ => outdated.push((site, text)),
            }
        }
        if outdated.is_empty() {
            return Ok(views);
        }

        // A product that was just added may have no row yet.
        let rows = outdated.iter().map(|(_, text)| text.map_or_else(|| Ok(ProductRow::default()), ProductTexts::parse));
        let mut rows: Vec<_> = rows.collect::<Result<_, _>>()?;
        let need_history: Vec<_> = rows.iter().map(ProductRow::lacks_recent_prices).collect();
        derive_recent_prices(database, &mut rows).await?;

        for (((site, text), row), needs_history) in outdated.into_iter().zip(rows).zip(need_history) {
            let watch = watches.get(&site.name);
            let alert = ProductAlert::new(defined.rules.owned_by(&site.name), watch);
            let view = Arc::new(ProductView::new(site, row.clone(), alert, now_ms));
            views.push(view.clone());

            let text = text.filter(|_| !needs_history).map(Box::from);
            cached.entries.insert(site.name.clone(), Entry { text, row, watch: watch.cloned(), view });
        }
        views.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(views)
    }
}

impl Entry {
    fn is_valid(&self, site: &TrackedSite, text: Option<&str>, watch: Option<&Watch>, now_ms: i64) -> bool {
        let has_same_row = text.is_some() && self.text.as_deref() == text;
        has_same_row && self.watch.as_ref() == watch && self.view.holds_at(site, &self.row, now_ms)
    }
}
