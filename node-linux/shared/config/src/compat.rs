//! The configuration of earlier releases: keys and values that they accepted, and data that they kept.

mod retention;

use crate::{
    Node,
    origin::Origin,
    path::Path,
    tree::{self, Table, Value},
};

/// Keys of `[manager]` in release 0.0.
const BATCH_KEYS: [&str; 4] = ["batch_max", "batch_max_file", "batch_age_max", "batch_age_max_file"];

/// Removes the keys that have no effect from one source. Returns a warning for each that has a value.
pub(crate) fn remove_ignored_keys(layer: &mut Table) -> Vec<String> {
    let Some(Value::Table(keys)) = layer.get_mut("manager").map(|section| &mut section.node.value) else {
        return Vec::new();
    };
    let warning = |key: &str| {
        let entry = keys.remove(key).filter(|entry| !matches!(entry.node.value, Value::Unset))?;
        Some(format!(
            "manager.{key} ({}) has no effect and can be deleted: the manager uploads items as soon as they arrive, at \
             most half of manager.prefetch together",
            entry.node.origin.brief()
        ))
    };
    BATCH_KEYS.into_iter().filter_map(warning).collect()
}

/// Raises a configured longest election timeout that is less than a heartbeat above the shortest, which release 0.0
/// accepts. Returns a warning if it has. Leases do not depend on that timeout.
pub(crate) fn widen_election_timeouts(node: &mut Node, tree: &Table) -> Option<String> {
    let origin = tree::origin(tree, &Path::new("node", "election_timeout_max"));
    let needed = node.election_timeout_min.checked_add(node.heartbeat)?;
    if matches!(origin, Origin::Default) || !(node.election_timeout_min..needed).contains(&node.election_timeout_max) {
        return None;
    }
    node.election_timeout_max = needed;
    Some(format!(
        "node.election_timeout_max ({}) is raised to {}, a heartbeat above the shortest timeout, or nodes could \
         campaign at the same time and split the votes; twice the shortest is a good choice",
        origin.brief(),
        humantime::format_duration(needed)
    ))
}
