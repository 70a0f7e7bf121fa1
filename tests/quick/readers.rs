//! The versions of the readers follow their code. With a forgotten version, an upgrade would look like changed prices.

use std::{fs, path::Path};

use sha2::{Digest as _, Sha256};
use symphony_model::change::reading::{LIST_READER, PAGE_READER};

/// The modules that both readers use. Each is a file, a folder or both.
const SHARED: [&str; 5] =
    ["node-linux/extract/src", "model/src/gtin", "model/src/price", "model/src/stock", "model/src/text"];

#[test]
fn the_version_of_the_page_reader_follows_its_code() {
    let modules = ["node-linux/scraper/src/extract", "node-linux/scraper/src/plan/json_path", "model/src/page_url"];
    assert_version("PAGE_READER", PAGE_READER, &modules);
}

#[test]
fn the_version_of_the_list_reader_follows_its_code() {
    assert_version("LIST_READER", LIST_READER, &["node-linux/feed/src"]);
}

fn assert_version(name: &str, version: u32, own: &[&str]) {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut hash = Sha256::new();
    for module in SHARED.iter().chain(own).map(|module| repository.join(module)) {
        let code = code(&module) + &code(&module.with_extension("rs"));
        assert!(!code.is_empty(), "{} has moved", module.display());
        hash.update(code);
    }

    let checksum = u32::from_be_bytes(*hash.finalize().first_chunk().unwrap());
    let literal = format!("0x{:04x}_{:04x}", checksum >> 16, checksum & 0xffff);
    assert_eq!(version, checksum, "the reader has changed: set {name} to {literal} in model/src/change/reading.rs");
}

/// Returns the code and the words in a file or below a folder, without tests, lines of comments and indentation.
fn code(path: &Path) -> String {
    if !path.exists() || path.file_stem().is_some_and(|stem| stem == "tests") {
        return String::new();
    }
    if path.is_dir() {
        let mut paths: Vec<_> = path.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
        paths.retain(|path| {
            path.is_dir() || path.extension().is_some_and(|extension| extension == "rs" || extension == "txt")
        });
        paths.sort();
        return paths.iter().map(|path| code(path)).collect();
    }

    let text = fs::read_to_string(path).unwrap();
    text.lines()
        .take_while(|line| *line != "mod tests {")
        .map(str::trim)
        .filter(|line| !line.starts_with("//"))
        .collect()
}
