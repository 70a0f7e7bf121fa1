//! Decides by their names which entries of the FTP server are fetched.

use symphony_config::{Ftp, PathPattern};

/// Names under which programs write a file that is not complete yet. Hidden names are never listed.
const UNFINISHED: [&str; 14] = [
    "*.part",
    "*.filepart",
    "*.partial",
    "*.tmp",
    "*.temp",
    "*.crdownload",
    "*.upload",
    "*.uploading",
    "*.writing",
    "*.inprogress",
    "*.incomplete",
    "*._copying_",
    // Microsoft Office.
    "~$*",
    // Cyberduck appends a UUID.
    "*.*-????????-????-????-????-????????????",
];

/// The patterns of `[ftp]`. All paths are relative to `ftp.folder`.
pub(super) struct FileSelection {
    include: Vec<PathPattern>,
    exclude: Vec<PathPattern>,
    unfinished: Vec<PathPattern>,
}

impl FileSelection {
    pub(super) fn new(settings: &Ftp) -> Self {
        let unfinished = UNFINISHED.into_iter().filter_map(|pattern| pattern.to_owned().try_into().ok()).collect();
        Self { include: settings.include.clone(), exclude: settings.exclude.clone(), unfinished }
    }

    /// Returns whether the operator wants a file. `ftp.include` does not concern the scraper's reports.
    pub(super) fn wants_file(&self, path: &str) -> bool {
        (matches_any(&self.include, path) || super::report::has_name(path)) && !self.excludes(path)
    }

    /// Returns whether the operator does not care about a file or folder.
    pub(super) fn excludes(&self, path: &str) -> bool {
        matches_any(&self.exclude, path)
    }

    /// Returns whether a file has the name of an upload that is under way.
    pub(super) fn is_unfinished(&self, path: &str) -> bool {
        matches_any(&self.unfinished, path)
    }
}

fn matches_any(patterns: &[PathPattern], path: &str) -> bool {
    patterns.iter().any(|pattern| pattern.matches(path))
}
