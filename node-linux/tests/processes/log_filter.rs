//! Filters of the log.

#![allow(clippy::indexing_slicing, clippy::unwrap_used, reason = "a test fails by panicking")]

use serde_json::Value;
use symphony_test_support::in_time;

/// Runs one pass of `dev`, and returns the lines of its log.
async fn log_of_a_pass(settings: &str) -> Vec<Value> {
    let folder = tempfile::tempdir().unwrap();
    let arguments = format!("dev --once --log-format json --set shop.products=2 {settings}");
    let mut command = crate::program::command(folder.path(), &Vec::from_iter(arguments.split(' ')));
    let output = in_time(command.output()).await.unwrap().unwrap();
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{log}");

    // `dev` also prints plain warnings about its sites.
    log.lines().filter(|line| line.starts_with('{')).map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[tokio::test]
async fn spans_and_their_fields_select_log_lines() {
    let log = log_of_a_pass("--set log.filter=off,[request{method=POST}]=debug").await;
    assert!(!log.is_empty() && log.iter().all(|line| line["spans"][0]["method"] == "POST"), "{log:?}");
}
