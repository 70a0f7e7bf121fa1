//! The `# HELP` lines of this crate's metrics. `docs/metrics.md` lists the metrics with their labels.

use metrics::{describe_counter, describe_gauge};

/// Describes the metrics to the recorder that is installed.
pub fn describe() {
    describe_gauge!("symphony_queue_messages", "Messages that wait in the queue.");
    describe_gauge!("symphony_dead_letters", "Dead letters, in the queue and in the database.");
    describe_gauge!("symphony_manager_consuming", "1 if this manager consumes the queue, and 0 if it stands by.");
    describe_counter!("symphony_manager_messages_total", "Messages that the manager has finished with.");
    describe_counter!("symphony_manager_run_messages_total", "Messages about runs that the leader has stored.");
    describe_counter!("symphony_manager_links_total", "Times that the manager has asked for the list behind a link.");
    describe_counter!(
        "symphony_manager_files_total",
        "Files from the FTP server that were uploaded to the leader, or given up."
    );
    describe_counter!("symphony_manager_mails_total", "Attempts to send a mail.");
    describe_counter!("symphony_manager_webhooks_total", "Attempts to post alerts to a webhook.");
    describe_gauge!("symphony_manager_ftp_bytes", "Size of the files in the latest listing of the FTP server.");
    describe_gauge!(
        "symphony_manager_ftp_look_timestamp_seconds",
        "Unix time of the latest listing of the FTP server."
    );
}
