//! Reads the source of the repository.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns the text of all Rust files below `folders` of the repository, except in folders named `skipped`.
pub fn rust_below(folders: &[&str], skipped: &str) -> String {
    rust_files(folders, skipped).iter().map(|path| fs::read_to_string(path).unwrap()).collect()
}

/// Returns the paths of the files that [`rust_below`] reads.
pub fn rust_files(folders: &[&str], skipped: &str) -> Vec<PathBuf> {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let mut paths: Vec<_> = folders.iter().map(|folder| repository.join(folder)).collect();
    let mut files = Vec::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() && !path.ends_with(skipped) {
            paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}
