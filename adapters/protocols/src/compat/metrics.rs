//! Names of metrics in earlier releases. Each has the value of its successor.

/// The name of `symphony_state_unsaved` in release 0.0.
pub(crate) const RECORD_UNSAVED: &str = "symphony_record_unsaved";
