//! The memory of histograms. The test has a process of its own, because it measures the whole process.

#![cfg(feature = "http")]
#![allow(clippy::unwrap_used, reason = "a test that goes wrong may panic")]

use symphony_adapters::http::metrics::install;

/// The exporter needs 16 bytes for each sample that it keeps.
const SAMPLES: usize = 1_000_000;

#[test]
#[cfg_attr(target_os = "macos", ignore = "needs /proc")]
fn histograms_do_not_grow_while_nobody_scrapes() {
    let registry = install();
    let histogram = metrics::histogram!("waits");
    histogram.record(0.5);
    let before = resident_bytes();
    (1..SAMPLES).for_each(|_| histogram.record(0.5));
    let growth = resident_bytes().saturating_sub(before);
    assert!(growth < 8 * SAMPLES, "{growth} bytes");
    assert!(registry.render().contains(&format!("waits_count {SAMPLES}\n")));
}

fn resident_bytes() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim_end_matches("kB").trim().parse::<usize>().unwrap() * 1024
}
