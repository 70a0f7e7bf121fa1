//! The `# HELP` lines of this crate's metrics. `docs/metrics.md` lists the metrics with their labels.

use metrics::{describe_counter, describe_gauge};

/// Describes the metrics to the recorder that is installed.
pub fn describe() {
    describe_gauge!("symphony_promoted", "1 if the node leads and has raised the fence, else 0.");
    describe_counter!("symphony_promotions_total", "Times that the node has raised the fence.");
    describe_counter!("symphony_fence_ahead_total", "Times that the node was elected and found the fence ahead of it.");
    describe_counter!(
        "symphony_misdirected_requests_total",
        "Writes that were refused because the node did not lead in their term."
    );
    describe_counter!("symphony_items_received_total", "Items that the leader has received.");
    describe_counter!("symphony_files_received_total", "Files that the leader has received.");
    describe_gauge!("symphony_items", "Items in the database.");
    describe_gauge!("symphony_files", "Files in the database.");
    describe_gauge!("symphony_files_bytes", "Size of the files in the database after the leader's latest cleanup.");
    describe_counter!("symphony_deleted_total", "Old entries and files that retention has deleted.");
    describe_counter!(
        "symphony_alerts_total",
        "Alerts that the leader has bundled into mails or requests to webhooks."
    );
    describe_counter!("symphony_price_lists_total", "Price lists that the leader has finished with, or holds.");
}
