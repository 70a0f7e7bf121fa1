//! Items that are gone, and whose message the queue has not confirmed.
//!
//! Any later complete run lists them again, unless they are back by then. So they are published before the next item.

use std::{io, path::Path};

use super::{files, spool};
use crate::hash::Hash128;

const FILE: &str = "untold.json";

/// The start of each run, and the items that it has found gone.
pub(crate) type PendingRemovals = Vec<(i64, Vec<Hash128>)>;

/// Reads the file in a site's folder. Blocks.
pub(crate) fn read(folder: &Path) -> io::Result<PendingRemovals> {
    let content = files::read(&folder.join(FILE))?;
    Ok(content.and_then(|content| serde_json::from_slice(&content).ok()).unwrap_or_default())
}

/// Replaces the file, or removes it if nothing is pending. Blocks.
pub(crate) fn write(folder: &Path, removals: &PendingRemovals) -> io::Result<()> {
    let path = folder.join(FILE);
    if removals.is_empty() {
        spool::remove(&path)
    } else {
        files::replace(&path, |file| Ok(serde_json::to_writer(file, removals)?))
    }
}
