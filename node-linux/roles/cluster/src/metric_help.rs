//! The `# HELP` lines of this crate's metrics. `docs/metrics.md` lists the metrics with their labels.

use metrics::{describe_counter, describe_gauge};

/// Describes the metrics to the recorder that is installed.
pub fn describe() {
    describe_gauge!("symphony_program_running", "1 while the program runs on this node, else 0.");
    describe_counter!("symphony_program_failures_total", "Runs of the program that failed or did not start.");
    describe_gauge!("symphony_floating_active", "1 while this node has the floating addresses.");
    describe_gauge!("symphony_check_failing", "1 while this node is unhealthy by node.check, else 0.");
}
