//! The dependencies between our crates, as ARCHITECTURE.md draws them.

use std::{fs, path::Path};

use toml::Table;

/// The folder of each crate, and the crates that it may use.
const LAYERS: [(&str, &str); 19] = [
    ("core", ""),
    ("model", ""),
    ("model/prices", "model"),
    ("node-linux/readers/extract", "model"),
    ("node-linux/readers/feed", "model prices extract"),
    ("adapters", "raft model"),
    ("adapters/client", "model adapters"),
    ("adapters/store", "raft model prices adapters"),
    ("node-linux/shared/config", "raft model extract adapters"),
    ("node-linux/shared/service", "raft model adapters client config"),
    ("node-linux/roles/cluster", "raft model adapters client config service"),
    ("node-linux/shared/notify", "model prices adapters client store config service"),
    ("node-linux/shared/faults", "model adapters store notify"),
    ("node-linux/shared/routes", "model prices adapters client store config service notify faults"),
    (
        "node-linux/roles/web",
        "raft model prices adapters client store config service cluster feed notify faults routes",
    ),
    ("node-linux/roles/manager", "model adapters client store config service notify faults routes"),
    ("node-linux/roles/scraper", "model extract adapters client config service"),
    ("node-linux/shop", "adapters config service"),
    (
        "node-linux",
        "raft model prices extract feed adapters client store config service cluster notify faults routes web manager scraper shop",
    ),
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
    for member in members.filter(|member| !member.starts_with("tests")) {
        assert!(LAYERS.iter().any(|(folder, _)| *folder == member), "{member}");
    }
}

#[test]
fn every_test_that_cargo_test_leaves_out_is_a_timed_test_and_is_linted() {
    let settings = Path::new(env!("CARGO_MANIFEST_DIR")).join("../.cargo/config.toml");
    let settings: Table = fs::read_to_string(settings).unwrap().parse().unwrap();
    let alias = settings["alias"]["timed-tests"].as_array().unwrap();
    let mut left_out = 0;
    for member in manifest(".")["workspace"]["members"].as_array().unwrap() {
        let manifest = manifest(member.as_str().unwrap());
        let tests = manifest.get("test").and_then(|tests| tests.as_array()).into_iter().flatten();
        for test in tests.filter(|test| test.get("test") == Some(&false.into())) {
            for (flag, name) in [("package", &manifest["package"]["name"]), ("test", &test["name"])] {
                let flag = format!("--{flag}={}", name.as_str().unwrap());
                assert!(alias.contains(&flag.as_str().into()), "add {flag} to `timed-tests` in .cargo/config.toml");
            }
            assert_eq!(test.get("bench"), Some(&true.into()), "{member}: {test}");
            left_out += 1;
        }
    }
    assert!(left_out > 0);
}
