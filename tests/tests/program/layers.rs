//! The dependencies between our crates, as ARCHITECTURE.md draws them.

use std::{fs, path::Path};

use toml::Table;

/// The folder of each crate, and the crates that it may use.
const LAYERS: [(&str, &str); 12] = [
    ("core", ""),
    ("model", ""),
    ("node-linux/extract", "model"),
    ("node-linux/feed", "model extract"),
    ("adapters", "raft model"),
    ("node-linux/config", "raft model extract adapters"),
    ("node-linux/service", "raft model adapters config"),
    ("node-linux/cluster", "raft model adapters config service"),
    ("node-linux/pipeline", "raft model adapters config service cluster feed"),
    ("node-linux/scraper", "model extract adapters config service"),
    ("node-linux/shop", "adapters config service"),
    ("node-linux/program", "raft model extract feed adapters config service cluster pipeline scraper shop"),
];

fn manifest(folder: &str) -> Table {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder).join("Cargo.toml");
    fs::read_to_string(path).unwrap().parse().unwrap()
}

#[test]
fn no_crate_depends_on_one_above_or_beside_it() {
    for (folder, allowed) in LAYERS {
        let manifest = manifest(folder);
        for name in manifest["dependencies"].as_table().unwrap().keys().filter(|name| name.starts_with("symphony")) {
            let is_allowed = allowed.split(' ').any(|part| *name == format!("symphony-{part}"));
            assert!(is_allowed, "{folder} depends on {name}");
        }
    }
}

#[test]
fn every_crate_of_the_program_has_a_layer() {
    let workspace = manifest(".");
    let members = workspace["workspace"]["members"].as_array().unwrap().iter().map(|member| member.as_str().unwrap());
    for member in members.filter(|member| member.starts_with("node-linux/")) {
        assert!(LAYERS.iter().any(|(folder, _)| *folder == member), "{member}");
    }
}
