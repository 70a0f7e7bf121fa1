//! The `# HELP` lines of this crate's metrics. `docs/metrics.md` lists the metrics with their labels.

use metrics::describe_counter;

/// Describes the metrics to the recorder that is installed.
pub fn describe() {
    describe_counter!("symphony_scraper_pages_total", "Pages that were visited.");
    describe_counter!("symphony_scraper_items_seen_total", "Items that were found, changed or not.");
    describe_counter!("symphony_scraper_items_published_total", "Items that the queue has confirmed.");
    describe_counter!("symphony_scraper_items_published_again_total", "Items that were published again after a loss.");
    describe_counter!("symphony_scraper_items_refused_total", "Items that do not fit into a message.");
    describe_counter!("symphony_scraper_publish_failures_total", "Attempts to publish an item that failed.");
    describe_counter!("symphony_scraper_files_uploaded_total", "Files that were uploaded to the FTP server.");
    describe_counter!("symphony_scraper_upload_failures_total", "Attempts to upload a file that failed.");
}
