//! The versions of the readers follow their code. With a forgotten version, an upgrade would look like changed prices.
//!
//! A version rises by one at the first edit after a release, and then stays until the next release.

use std::{collections::BTreeMap, fs, path::Path};

use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use symphony_model::change::reading::{LIST_READER, PAGE_READER};

/// The modules that both readers use. Each is a file, a folder or both.
const SHARED: [&str; 5] =
    ["node-linux/extract/src", "model/src/gtin", "model/src/price", "model/src/stock", "model/src/text"];

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const RECORDS: &str = "tests/releases/readers.toml";

/// A reader as the latest release has it.
#[derive(Deserialize)]
struct Released {
    commit: String,
    version: u32,
    checksum: u32,
}

impl Released {
    /// Returns the version that a reader with this checksum has until the next release.
    fn next_version(&self, checksum: u32) -> u32 {
        if checksum == self.checksum { self.version } else { self.version.wrapping_add(1) }
    }
}

#[test]
fn the_version_of_the_page_reader_follows_its_code() {
    let modules = ["node-linux/scraper/src/extract", "node-linux/scraper/src/plan/json_path", "model/src/page_url"];
    assert_version("PAGE_READER", PAGE_READER, &modules);
}

#[test]
fn the_version_of_the_list_reader_follows_its_code() {
    assert_version("LIST_READER", LIST_READER, &["node-linux/feed/src", "model/src/number"]);
}

fn assert_version(name: &str, version: u32, own: &[&str]) {
    let read = |file: &str| fs::read_to_string(Path::new(REPOSITORY).join(file)).unwrap();
    let list = read("tests/releases/list");
    let latest = list.lines().rev().find_map(|line| line.split_whitespace().next()).unwrap();
    let records: BTreeMap<String, Released> = toml::from_str(&read(RECORDS)).unwrap();
    let released = &records[name];
    if released.commit != latest {
        // The record comes from the release's own source, because today's reader may have been edited since.
        let source = Path::new(REPOSITORY).join("target/releases").join(latest).join("source");
        assert!(source.exists(), "run `tests/releases/libraries {latest} describe`, which unpacks the release");
        let checksum = checksum(&source, own);
        panic!(
            "put this line into {RECORDS}:\n{name} = {{ commit = \"{latest}\", version = {}, checksum = {} }}",
            literal(released.next_version(checksum)),
            literal(checksum)
        );
    }

    let expected = released.next_version(checksum(Path::new(REPOSITORY), own));
    let reason = if expected == released.version { "is the same as in" } else { "has changed since" };
    assert!(
        version == expected,
        "the reader {reason} release {latest}: set {name} to {} in model/src/change/reading.rs",
        literal(expected)
    );
}

/// Returns the checksum of the shared modules and a reader's own.
fn checksum(source: &Path, own: &[&str]) -> u32 {
    let mut hash = Sha256::new();
    for module in SHARED.iter().chain(own).map(|module| source.join(module)) {
        let code = code(&module) + &code(&module.with_extension("rs"));
        assert!(!code.is_empty(), "{} has moved", module.display());
        hash.update(code);
    }
    u32::from_be_bytes(*hash.finalize().first_chunk().unwrap())
}

fn literal(number: u32) -> String {
    format!("0x{:04x}_{:04x}", number >> 16, number & 0xffff)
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
