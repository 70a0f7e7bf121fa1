//! Reads the watchlist.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Watch,
    change::step::AmountStep,
    item::{Item, Money},
};
use symphony_prices_model::watchlist::{History, ProductRow};
use symphony_store::query::{
    row::parse,
    session::Session,
    value::{self, Values},
};

use crate::{PriceStore, products::matching, watchlist::row};

/// The JSON of a [`ProductRow`] as text: `{"summary":{…},"name":…}`.
///
/// The stored summary is pasted in as it is, so that the database need not parse it. `substr(…, 2)` drops the opening brace
/// of the object with the other members.
const ROW: &str = r#"
    '{"summary":' || summary || ',' || substr(CAST(json_build_object(
        'name', product.name, 'own_title', own_title, 'last_check_at_ms', result_started_at_ms,
        'is_running', json(CASE WHEN started_at_ms <> result_started_at_ms THEN 'true' ELSE 'false' END)) AS TEXT), 2)"#;

/// The tables that [`ROW`] reads.
const TABLES: &str = "tracked_products AS product LEFT JOIN sites ON sites.name = product.name";

/// Separates the parts of [`ProductTexts`]. Neither a name nor JSON has a control character like this.
const SEPARATOR: char = '\u{1e}';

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

/// The rows of all products, not yet parsed.
pub struct ProductTexts(String);

impl ProductTexts {
    /// Returns the name and the text of each row.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        let mut parts = self.0.split(SEPARATOR);
        std::iter::from_fn(move || parts.next().zip(parts.next()))
    }

    /// Parses the text of a row.
    pub fn parse(text: &str) -> Result<ProductRow, DatabaseError> {
        parse(text)
    }
}

impl PriceStore<'_> {
    /// Returns the rows of all products, for a caller that parses only those that have changed.
    pub async fn product_texts(self) -> Result<ProductTexts, DatabaseError> {
        let select = format!("SELECT string_agg(product.name || $1 || {ROW}, $1) FROM {TABLES}");
        let values = Values::new(&[&String::from(SEPARATOR)])?;
        let text: Option<Option<String>> = self.session().await?.run_composed(select, values).await?.value()?;
        Ok(ProductTexts(text.flatten().unwrap_or_default()))
    }

    /// Returns some products.
    pub async fn product_rows(self, set: ProductSet<'_>) -> Result<Vec<ProductRow>, DatabaseError> {
        rows(&mut self.session().await?, set).await
    }

    /// Returns the labels of all products by their names.
    pub async fn product_labels(self) -> Result<HashMap<String, ProductLabel>, DatabaseError> {
        let labels: Vec<ProductLabel> = self.read(LABELS, &[]).await?.value()?.unwrap_or_default();
        Ok(labels.into_iter().map(|label| (label.name.clone(), label)).collect())
    }

    /// Returns the labels of those `sites` that are or were products, by their names.
    pub async fn labels_of_products(self, sites: &[&str]) -> Result<HashMap<String, ProductLabel>, DatabaseError> {
        self.read(SOME_LABELS, &[&value::keys(sites.iter())?]).await?.by_key()
    }

    /// Returns the histories of some products by their names.
    pub async fn product_histories(self, names: &[&str]) -> Result<HashMap<String, History>, DatabaseError> {
        #[derive(Deserialize)]
        struct HistoryRow {
            name: String,
            history: History,
        }
        let rows = self.read(HISTORIES, &[&value::keys(names.iter())?]).await?.all()?;
        Ok(rows.into_iter().map(|HistoryRow { name, history }| (name, history)).collect())
    }

    /// Returns the last `count` steps that the charts of some products show, by their names.
    pub async fn latest_product_steps(
        self,
        names: &[&str],
        count: usize,
    ) -> Result<HashMap<String, Vec<AmountStep>>, DatabaseError> {
        #[derive(Deserialize)]
        struct HistoryText {
            name: String,
            history: String,
        }
        let parse_end = |HistoryText { name, history }| match History::latest_drawn_steps(&history, count) {
            Ok(steps) => Ok((name, steps)),
            Err(error) => Err(DatabaseError::Unavailable(format!("stored history of the product {name}: {error}"))),
        };
        self.read(HISTORIES, &[&value::keys(names.iter())?]).await?.all()?.into_iter().map(parse_end).collect()
    }

    /// Returns the variants of a product that are not gone.
    pub async fn product_variants(self, name: &str) -> Result<Vec<Item>, DatabaseError> {
        row::items(&mut self.session().await?, name).await
    }

    /// Returns the watches that name no recipient of their own, by the name of their site. Of several, it returns one.
    pub async fn usual_watches(self) -> Result<HashMap<String, Watch>, DatabaseError> {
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

    /// Returns the product's key for each item that a user has joined to a product or parted from one, by the item's id.
    pub async fn joined_items(self) -> Result<HashMap<String, String>, DatabaseError> {
        matching::keys_by_item(self.read("SELECT item_id, product FROM matches", &[]).await?)
    }
}

pub(super) async fn rows(session: &mut Session, set: ProductSet<'_>) -> Result<Vec<ProductRow>, DatabaseError> {
    let (condition, values) = match set {
        ProductSet::All => ("", Values::new(&[])?),
        ProductSet::Named(name) => ("WHERE product.name = $1", Values::new(&[&name])?),
        ProductSet::AtShop(shop) => ("WHERE shop = $1", Values::new(&[&shop])?),
        ProductSet::FailingAtShop(shop) => ("WHERE shop = $1 AND has_problem = 1", Values::new(&[&shop])?),
        // Unlike `is_running` in a row, this includes a first check, which has no earlier result.
        ProductSet::Running => ("WHERE started_at_ms <> COALESCE(result_started_at_ms, 0)", Values::new(&[])?),
        ProductSet::Suspect(now_ms) => (SUSPECT, Values::new(&[&now_ms])?),
    };
    // The rows travel as one JSON array. The driver's work for 3,000 single rows takes longer than all the rest of a page.
    let select = format!("SELECT '[' || string_agg({ROW}, ',') || ']' AS products FROM {TABLES} {condition}");
    Ok(session.run_composed(select, values).await?.value()?.unwrap_or_default())
}
