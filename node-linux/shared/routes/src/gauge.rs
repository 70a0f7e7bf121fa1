//! Counts as values of gauges.

/// Returns the count as a gauge takes it. It is exact up to 2^53.
#[expect(clippy::cast_precision_loss, reason = "larger counts may be rounded")]
pub fn as_gauge(count: u64) -> f64 {
    count as f64
}
