//! Measures the numbers of stored items and files.

use std::time::Duration;

use symphony_routes::gauge::as_gauge;

use crate::{WebState, ticks::every};

/// Time between counts of items and files.
const COUNT_EVERY: Duration = Duration::from_secs(5);

/// Counts items and files for the metrics, until dropped.
pub(crate) async fn run(web: WebState) {
    let node = web.leadership.current().me.to_string();
    let items = metrics::gauge!("symphony_items", "node" => node.clone());
    let files = metrics::gauge!("symphony_files", "node" => node);
    let mut ticks = every(COUNT_EVERY);
    loop {
        ticks.tick().await;
        if let Ok(counts) = web.database.counts().await {
            items.set(as_gauge(counts.items));
            files.set(as_gauge(counts.files));
        }
        web.database.rest().await;
    }
}
