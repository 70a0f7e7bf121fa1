//! Measures a supplier's price list, from the stored file to the last committed item.

use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use symphony_adapters::database::Database;
use symphony_model::{feed::ListEffect, item::Item};

use super::{bare, stage::Stage};
use crate::feeds::{settled, upload};

/// The settings of the web node.
pub(super) const FEED: &str = "[[feeds]]\nname = 'supplier'\npath = '*.csv'\n";

/// Rows in one transaction. Equals the leader's step.
const BATCH: usize = 500;

/// The figures of a price list.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct ListResult {
    /// Its time.
    pub seconds: f64,
    /// That time divided by the time of the same rows in the table alone.
    pub ratio: f64,
    /// Peak memory of the web node, in bytes.
    pub memory: u64,
    /// The time of a second version, in which one row has changed.
    pub again_seconds: f64,
}

pub(super) async fn measure(stage: &Stage, rows: usize) -> ListResult {
    let begun = Instant::now();
    bare::rows_into_the_table(stage, rows, BATCH, item).await;
    let bare_seconds = begun.elapsed().as_secs_f64();
    stage.empty().await;

    let database = Database::open(stage.database()).await.expect("the database");
    let mut list = "SKU;EAN;Name;Price;Currency;Stock\n".to_owned();
    for number in 0..rows {
        let (sku, gtin, name, price) = cells(number);
        list += &format!("{sku};{gtin};{name};{};EUR;{}\n", price.replace('.', ","), number % 9);
    }
    let (seconds, effect) = store(&database, 1, list.clone()).await;
    assert_eq!(effect.new, rows as u64);
    let (again_seconds, effect) = store(&database, 2, list.replacen(",50;", ",25;", 1)).await;
    assert_eq!((effect.new, effect.changed, effect.gone), (0, 1, 0));
    stage.empty().await;
    ListResult { seconds, ratio: seconds / bare_seconds, memory: stage.peak_memory_of_node(), again_seconds }
}

async fn store(database: &Database, version: i64, list: String) -> (f64, ListEffect) {
    let sha256 = upload(database, "/supplier.csv", version, list).await;
    let begun = Instant::now();
    loop {
        if let Some(list) = settled(database, &sha256).await {
            return (begun.elapsed().as_secs_f64(), list.effect);
        }
        assert!(begun.elapsed() < Duration::from_secs(3600), "the list is not stored");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// Returns the article number, the EAN, the name and the price of a row.
fn cells(number: usize) -> (String, String, String, String) {
    let price = format!("{}.50", 1000 + number % 900);
    (format!("A{number:07}"), format!("4{number:011}1"), format!("Article {number}"), price)
}

/// Returns the item that the leader makes of a row.
fn item(number: usize) -> Item {
    let (sku, gtin, name, amount) = cells(number);
    let id = hex::encode(&Sha256::digest(&sku)[..16]);
    let availability = if number.is_multiple_of(9) { "out_of_stock" } else { "in_stock" };
    let fields = json!({
        "sku": sku, "gtin": gtin, "name": name, "price": {"amount": amount, "currency": "EUR"},
        "availability": availability, "stock": number % 9,
    });
    let fields = serde_json::from_value(fields).expect("fields");
    Item { id, site: "supplier".into(), url: String::new(), title: name, fields, scraped_at_ms: 0 }
}
