//! Reads the watchlist.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_model::{
    alert::Watch,
    item::{Item, Money},
    watchlist::{History, ProductRow},
};
use symphony_protocols::sql::DatabaseError;

use crate::items::matching;
use crate::query::session::Session;
use crate::query::value::{self, Values};
use crate::store::Store;
use crate::watchlist::row;

/// The rows travel as one JSON array. The driver's work for 3,000 single rows takes longer than all the rest of a page.
const SELECT: &str = "
    SELECT CAST(json_agg(json_build_object(
        'name', product.name, 'own_title', own_title, 'summary', json(summary), 'last_check_at_ms', result_started_at_ms,
        'is_running', json(CASE WHEN started_at_ms <> result_started_at_ms THEN 'true' ELSE 'false' END))) AS TEXT) AS products
    FROM tracked_products AS product LEFT JOIN sites ON sites.name = product.name";

const LABELS: &str = "
    SELECT CAST(json_agg(json_build_object('name', name, 'url_key', url_key, 'shop', shop, 'own_title', own_title)) AS TEXT)
    FROM tracked_products";

const SOME_LABELS: &str = "
    SELECT name, url_key, shop, own_title FROM tracked_products
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// Chooses the products with a problem, and those that may be overdue at the time `$1`.
const SUSPECT: &str = "
    WHERE product.name IN (
        SELECT name FROM tracked_products WHERE has_problem = 1
        UNION SELECT name FROM sites WHERE overdue_at_ms < $1 OR started_at_ms <> COALESCE(result_started_at_ms, 0)
        UNION SELECT name FROM tracked_products AS unchecked
        WHERE NOT EXISTS (SELECT 1 FROM sites WHERE sites.name = unchecked.name))";

const HISTORIES: &str = "
    SELECT name, history FROM tracked_products
    WHERE name = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const USUAL_WATCHES: &str = "
    SELECT item_id, (SELECT site FROM items WHERE id = item_id) AS site, price_below, back_in_stock FROM watches
    WHERE recipient = '' ORDER BY item_id";

/// Some of the stored products, which include removed ones.
#[derive(Clone, Copy)]
pub enum ProductSet<'a> {
    /// All.
    All,
    /// The one with this name.
    Named(&'a str),
    /// Those of this shop.
    AtShop(&'a str),
    /// Those of this shop whose last check has shown a problem.
    FailingAtShop(&'a str),
    /// The products whose latest check has no result.
    Running,
    /// All that have a problem at this time, and a few others.
    Suspect(i64),
}

/// What people know a product by, also after its removal.
#[derive(Clone, Debug, Deserialize)]
pub struct ProductLabel {
    /// Name of its site.
    pub name: String,
    /// See [`symphony_model::page_url::key`].
    pub url_key: String,
    /// Its shop.
    pub shop: String,
    /// The user's title.
    pub own_title: Option<String>,
}

impl Store {
    /// Returns some products.
    pub async fn product_rows(&self, set: ProductSet<'_>) -> Result<Vec<ProductRow>, DatabaseError> {
        rows(&mut self.session().await?, set).await
    }

    /// Returns the labels of all products by their names.
    pub async fn product_labels(&self) -> Result<HashMap<String, ProductLabel>, DatabaseError> {
        let labels: Vec<ProductLabel> = self.read(LABELS, &[]).await?.value()?.unwrap_or_default();
        Ok(labels.into_iter().map(|label| (label.name.clone(), label)).collect())
    }

    /// Returns the labels of those `sites` that are or were products, by their names.
    pub async fn labels_of_products(&self, sites: &[&str]) -> Result<HashMap<String, ProductLabel>, DatabaseError> {
        self.read(SOME_LABELS, &[&value::keys(sites.iter())?]).await?.by_key()
    }

    /// Returns the histories of some products by their names.
    pub async fn product_histories(&self, names: &[&str]) -> Result<HashMap<String, History>, DatabaseError> {
        #[derive(Deserialize)]
        struct HistoryRow {
            name: String,
            history: History,
        }
        let rows = self.read(HISTORIES, &[&value::keys(names.iter())?]).await?.all()?;
        Ok(rows.into_iter().map(|HistoryRow { name, history }| (name, history)).collect())
    }

    /// Returns the variants of a product that are not gone.
    pub async fn product_variants(&self, name: &str) -> Result<Vec<Item>, DatabaseError> {
        row::items(&mut self.session().await?, name).await
    }

    /// Returns a watch for the usual recipients for each site that has one.
    pub async fn usual_watches(&self) -> Result<HashMap<String, Watch>, DatabaseError> {
        #[derive(Deserialize)]
        struct WatchRow {
            item_id: String,
            site: Option<String>,
            price_below: Option<Money>,
            back_in_stock: bool,
        }
        let by_site = |WatchRow { item_id, site, price_below, back_in_stock }| {
            Some((site?, Watch { item_id, recipient: String::new(), price_below, back_in_stock }))
        };
        Ok(self.read(USUAL_WATCHES, &[]).await?.all()?.into_iter().filter_map(by_site).collect())
    }

    /// Returns the keys by which users have joined or parted items, by the ids of those.
    pub async fn joined_items(&self) -> Result<HashMap<String, String>, DatabaseError> {
        matching::keys_by_item(self.read("SELECT item_id, product FROM matches", &[]).await?)
    }
}

pub(super) async fn rows(session: &mut Session, set: ProductSet<'_>) -> Result<Vec<ProductRow>, DatabaseError> {
    let (condition, values) = match set {
        ProductSet::All => ("", Values::new(&[])?),
        ProductSet::Named(name) => ("WHERE product.name = $1", Values::new(&[&name])?),
        ProductSet::AtShop(shop) => ("WHERE shop = $1", Values::new(&[&shop])?),
        ProductSet::FailingAtShop(shop) => ("WHERE shop = $1 AND has_problem = 1", Values::new(&[&shop])?),
        ProductSet::Running => ("WHERE started_at_ms <> COALESCE(result_started_at_ms, 0)", Values::new(&[])?),
        ProductSet::Suspect(now_ms) => (SUSPECT, Values::new(&[&now_ms])?),
    };
    Ok(session.run_composed(format!("{SELECT} {condition}"), values).await?.value()?.unwrap_or_default())
}
