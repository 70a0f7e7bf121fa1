//! Reads the source of the repository.

use std::{fs, path::Path};

/// Returns the text of all Rust files below `folders` of the repository, except in folders named `skipped`.
pub fn rust_below(folders: &[&str], skipped: &str) -> String {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut paths: Vec<_> = folders.iter().map(|folder| repository.join(folder)).collect();
    let mut text = String::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() && !path.ends_with(skipped) {
            paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            text += &fs::read_to_string(&path).unwrap();
        }
    }
    text
}
