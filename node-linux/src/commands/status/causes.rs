//! Lets a status say each cause once. A database that is down would otherwise fill a line for each node, one for the
//! pipeline, and one among the problems.

use std::collections::HashMap;

/// The causes that a status prints in full, each with the words that refer to it, such as "as for node 1".
#[derive(Default)]
pub(super) struct Causes(HashMap<String, String>);

impl Causes {
    /// Returns a new cause in full, and remembers its `reference`. For a known cause, returns the earlier reference.
    pub(super) fn once(&mut self, cause: &str, reference: String) -> String {
        if let Some(earlier) = self.0.get(cause) {
            return earlier.clone();
        }
        self.0.insert(cause.to_owned(), reference);
        cause.to_owned()
    }

    /// Does the same for the alarm of a node. One such as "database: connection refused" keeps the name of its dependency.
    pub(super) fn alarm_once(&mut self, alarm: &str, node: u16) -> String {
        let reference = format!("as for node {node}");
        match alarm.split_once(": ") {
            Some((name, cause)) if !name.contains(' ') => format!("{name}: {}", self.once(cause, reference)),
            _ => self.once(alarm, reference),
        }
    }
}
