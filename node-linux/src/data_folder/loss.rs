//! Detects at the start that a used data folder has lost its database, or has a damaged state file.

use std::{fs, io, path::Path};

use symphony_adapters::store::{self, StoreError};

use super::{DATABASE_FILE, FolderError, SERVE_STATE_FILE, USED_FILE, unusable, write};

/// Notes that the folder has a database, whose loss must not pass in silence.
pub(crate) fn mark_used(folder: &Path) -> Result<(), FolderError> {
    if folder.join(USED_FILE).exists() {
        return Ok(());
    }
    write(folder, USED_FILE, "Symphony refuses to start in this folder if its database is empty or missing.\n")
}

/// Refuses a used folder whose SQLite file is empty or missing. Opening it would begin a new database, and delete the
/// log of the old one.
pub(crate) fn check_database_file(folder: &Path, file: &Path) -> Result<(), FolderError> {
    let has = |name| folder.join(name).exists();
    // Earlier releases left no mark. Their `dev --use database` left the states of nodes, and no database.
    let is_used = has(USED_FILE) || has(SERVE_STATE_FILE) || has("node-1.state") && has(DATABASE_FILE);
    if is_used && is_empty(file) {
        return Err(FolderError::Emptied { folder: folder.to_owned(), database: file.display().to_string() });
    }
    Ok(())
}

/// Returns whether `serve` has led in this folder. Its state file alone does not tell, because that is created before the
/// first write to the database.
pub(crate) fn has_served(folder: &Path) -> bool {
    let has = |name| folder.join(name).exists();
    has(SERVE_STATE_FILE) && (has(USED_FILE) || has("scraper"))
}

/// Returns whether a file has no bytes, or does not exist.
pub(crate) fn is_empty(file: &Path) -> bool {
    file.metadata().map_or_else(|error| error.kind() == io::ErrorKind::NotFound, |metadata| metadata.len() == 0)
}

/// Returns whether a node could not start with this state file.
pub(crate) fn is_damaged_state(file: &Path) -> bool {
    matches!(store::read(file), Err(StoreError::Lost(_)))
}

/// Renames the state files of all nodes of a locked folder, so that they found their cluster again.
///
/// No node remains that could count a forgotten vote, and the fence in the database keeps the terms rising.
pub(crate) fn set_states_aside(folder: &Path, files: &[&Path]) -> Result<(), FolderError> {
    for file in files.iter().filter(|file| file.exists()) {
        let kept = file.with_added_extension("damaged");
        fs::rename(file, &kept).map_err(unusable(folder))?;
        tracing::warn!(moved_to = %kept.display(), "the state of the election is damaged, and begins anew; it has no data");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_folder_that_had_a_database_must_have_one() {
        let cases: [(&[&str], bool); 7] = [
            (&[], false),
            (&[DATABASE_FILE], false),
            (&["node-1.state"], false),
            (&["node-1.state", DATABASE_FILE], true),
            (&["node-1.state", USED_FILE], true),
            (&[SERVE_STATE_FILE], true),
            (&[SERVE_STATE_FILE, DATABASE_FILE], true),
        ];
        for (empty_files, is_refused) in cases {
            let folder = tempfile::tempdir().unwrap();
            for name in empty_files {
                fs::write(folder.path().join(name), "").unwrap();
            }
            let checked = check_database_file(folder.path(), &folder.path().join(DATABASE_FILE));
            assert_eq!(checked.is_err(), is_refused, "{empty_files:?}");
        }
    }
}
