//! Measures suppliers' price lists, from the stored file to the last committed item, and the comparison of two.

use std::time::{Duration, Instant};

use serde::Serialize;
use symphony_model::lists::ListEffect;

use super::{pages, stage::Stage};
use crate::{
    database::Database,
    feeds::{settled, upload},
};

/// The settings of the web node.
pub(super) const FEED: &str = "[[feeds]]\nname = 'one'\npath = 'one.csv'\n[[feeds]]\nname = 'two'\npath = 'two.csv'\n";

/// Time between looks at a list's state, each with a scraped item and a page.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// The figures of price lists.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct ListResult {
    /// The time of the long list.
    pub seconds: f64,
    /// That time divided by the time of a list with a tenth of the rows.
    pub ratio: f64,
    /// Peak memory of the web node, in bytes.
    pub memory: u64,
    /// The time of a second version, in which one row has changed.
    pub again_seconds: f64,
    /// Meanwhile, the longest time from the publication of an item to its commit.
    pub item_ms_max: f64,
    /// Meanwhile, the longest time for the page Items.
    pub page_ms_max: f64,
    /// The page Compare with two of the short lists: at first, and afterwards.
    pub compare_ms: [f64; 2],
}

/// Stores lists while items are scraped and pages are read.
struct Load<'a> {
    stage: &'a Stage,
    database: Database,
    /// Numbers the lists and the items.
    count: usize,
    page_ms_max: f64,
}

pub(super) async fn measure(stage: &mut Stage, rows: usize) -> ListResult {
    stage.start_manager().await;
    let database = Database::open(stage.database()).await.expect("the database");
    let mut load = Load { stage, database, count: 0, page_ms_max: 0.0 };
    let (short_seconds, _) = load.store("/one.csv", list(rows / 10, 900)).await;
    load.store("/two.csv", list(rows / 10, 899)).await;
    let compare = format!("{}/app/compare?mine=one&source=two", stage.node());
    let (first_ms, page) = load.page(&compare).await;
    assert!(page.contains("one is undercut at"), "{page}");
    let compare_ms = [first_ms, pages::time(stage, &compare).await];
    stage.empty().await;

    let (seconds, effect) = load.store("/one.csv", list(rows, 900)).await;
    assert_eq!(effect.new, rows as u64);
    let (again_seconds, effect) = load.store("/one.csv", list(rows, 900).replacen(",50;", ",25;", 1)).await;
    assert_eq!((effect.new, effect.changed, effect.gone), (0, 1, 0));
    let (page_ms_max, item_ms_max) = (load.page_ms_max, stage.latencies().await.pop().unwrap_or(f64::NAN));
    stage.stop_manager();
    stage.empty().await;
    let (ratio, memory) = (seconds / short_seconds, stage.peak_memory_of_node());
    ListResult { seconds, ratio, memory, again_seconds, item_ms_max, page_ms_max, compare_ms }
}

impl Load<'_> {
    async fn store(&mut self, path: &str, list: String) -> (f64, ListEffect) {
        self.count += 1;
        let sha256 = upload(&self.database, path, self.count as i64, list).await;
        let begun = Instant::now();
        loop {
            if let Some(list) = settled(&self.database, &sha256).await {
                return (begun.elapsed().as_secs_f64(), list.effect);
            }
            assert!(begun.elapsed() < Duration::from_secs(3600), "the list is not stored");
            self.count += 1;
            self.stage.publish_in_the_background(self.count);
            self.page_ms_max = self.page(&format!("{}/app/", self.stage.node())).await.0.max(self.page_ms_max);
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Returns a page with its milliseconds.
    async fn page(&self, url: &str) -> (f64, String) {
        let begun = Instant::now();
        let page = self.stage.visitor.get(url).await.error_for_status().expect("a page").text().await.expect("a page");
        (begun.elapsed().as_secs_f64() * 1e3, page)
    }
}

/// Returns a list with this many different prices.
fn list(rows: usize, prices: usize) -> String {
    let row = |number: usize| {
        let digits = format!("952{:09}", number * 7 + 1_111);
        let sum: usize = digits.bytes().zip([1, 3].iter().cycle()).map(|(it, by)| usize::from(it - b'0') * by).sum();
        let (check, price, stock) = ((10 - sum % 10) % 10, 1000 + number % prices, number % 9);
        format!("A{number:07};{digits}{check};Article {number};{price},50;EUR;{stock}\n")
    };
    (0..rows).map(row).fold("SKU;EAN;Name;Price;Currency;Stock\n".to_owned(), |list, row| list + &row)
}
