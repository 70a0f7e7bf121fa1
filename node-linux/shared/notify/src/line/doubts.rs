//! The warnings at the end of a line: why the values that were read from a page or a price list may be wrong.

use serde_json::Value;
use symphony_model::{
    change::{Change, ChangeKind},
    stock::Stock,
};

use super::{PARTS_MAX, short_value};

/// Appends the warnings about a change, if there are any, to its description.
pub(super) fn append(description: &mut String, change: &Change) {
    let Change { kind, values, .. } = change;
    if values.reading_changed {
        description.push_str(" (the reading has changed with an upgrade)");
    }

    if *kind != ChangeKind::Gone && !values.doubts.is_empty() {
        let doubts: Vec<_> =
            values.doubts.values().take(PARTS_MAX).map(|doubt| doubt.explain(describe_value)).collect();
        description.push_str(&format!(" (in doubt: {})", doubts.join("; ")));
    }
}

/// Returns a value that a doubt quotes. A code such as `out_of_stock` becomes words.
fn describe_value(value: &Value) -> String {
    match value.as_str().and_then(Stock::from_name) {
        Some(stock) => stock.words().to_owned(),
        None => short_value(Some(value)),
    }
}
